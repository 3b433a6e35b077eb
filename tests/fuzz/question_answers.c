/* Another member's answers to the survey. */
#include "backend/survey/question/question_answers.h"
#include "tests/fuzz/fuzz.h"
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct question_answers answers, again;
	struct buf packed;
	if (question_answers_unpack(data, size, &answers) != ERR_OK)
		return 0;
	for (size_t i = 0; i < answers.count; i++)
		if (!question_name(answers.list[i].id).text[0] ||
		    question_answers_find(&answers, answers.list[i].id) != &answers.list[i])
			abort();
	buf_init(&packed, QUESTION_ANSWERS_SIZE_MAX);
	question_answers_pack(&answers, &packed);
	if (question_answers_unpack(packed.data, packed.size, &again) != ERR_OK ||
	    again.count != answers.count)
		abort();
	buf_finish(&packed);
	question_answers_finish(&again);
	question_answers_finish(&answers);
	return 0;
}
