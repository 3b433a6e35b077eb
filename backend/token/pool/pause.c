#include "backend/token/token_private.h"
#include "common/base/wait.h"

void token_begin_use(struct token *token, enum token_use use, int64_t patience_ms)
{
	deadline_ms deadline = use == TOKEN_USE_LONG ? deadline_in(patience_ms) : 0;

	pthread_mutex_lock(&token->lock);
	while (token->pause == TOKEN_PAUSE_BEGUN ||
	       (token->pause == TOKEN_PAUSE_ANNOUNCED && !deadline_passed(deadline)))
		wait_until(&token->pause_changed, &token->lock,
		           token->pause == TOKEN_PAUSE_BEGUN ? DEADLINE_NEVER : deadline);

	token->uses[use]++;
	pthread_mutex_unlock(&token->lock);
}

void token_end_use(struct token *token, enum token_use use)
{
	pthread_mutex_lock(&token->lock);
	if (--token->uses[use] == 0 && token->pause == TOKEN_PAUSE_BEGUN)
		pthread_cond_broadcast(&token->pause_changed);
	pthread_mutex_unlock(&token->lock);
}

void token_set_pause(struct token *token, enum token_pause state)
{
	pthread_mutex_lock(&token->lock);
	token->pause = state;
	pthread_cond_broadcast(&token->pause_changed);
	pthread_mutex_unlock(&token->lock);
}

bool token_pause(struct token *token, deadline_ms deadline)
{
	pthread_mutex_lock(&token->lock);
	token->pause = token->uses[TOKEN_USE_LONG] ? TOKEN_PAUSE_NONE : TOKEN_PAUSE_BEGUN;
	while (token->pause == TOKEN_PAUSE_BEGUN && token->uses[TOKEN_USE_SHORT] &&
	       wait_until(&token->pause_changed, &token->lock, deadline))
		continue;

	bool is_paused = token->pause == TOKEN_PAUSE_BEGUN && !token->uses[TOKEN_USE_SHORT];
	pthread_mutex_unlock(&token->lock);
	return is_paused;
}
