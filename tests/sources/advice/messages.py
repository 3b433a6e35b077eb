"""Reads the texts that the product can print from its sources. In each text, VALUE stands for a part that is known only at run time."""
import re

VALUE = "\ue000"
C_FOLDERS = "backend common ha node pkcs11 raft store tools".split()
OTHER_FILES = ["debian/*", "deploy/**/*", "node/monitor/page/*", "packaging/*", "packaging/bundle/*", "scripts/demo", "tools/mariadb/craton-mariadb-setup"]
# The changelog describes earlier releases.
SKIPPED_FILES = {"debian/changelog"}

# Arguments of a format that hold the beginning of a command, as patterns for their C expressions.
COMMAND_ARGUMENTS = {
    r"craton\.text|format_craton\(.*": "craton",
    r"program->name": "craton",    # the shared parser; each program has the same help
    r"command_session_name_program\(.*": "craton-kmip",
    r"(\w+(->|\.))?renewal\.text": "craton-kmip renew",
    r"standalone_format_command\(.*": "cratond standalone",
}
# Functions that compose a command, with a template over their arguments.
COMMAND_FUNCTIONS = {
    "kmip_advise_command": "`craton-kmip {1}`",
    "kmip_advise_client": "`craton-kmip client {1} {2} {3}`",
}

STRING = r'"(?:\\.|[^"\\\n])*"'
TOKEN = re.compile(rf"""/\*.*?\*/|//[^\n]*|{STRING}|'(?:\\.|[^'\\\n])*'|\w+|->|\\\n|\S""", re.S)
DEFINITION = re.compile(r"^#define (\w+)[ \t]((?:\\\n|.)*)", re.M)
# Most files have none of these, and skipping them saves most of the time.
MAY_ADVISE = re.compile("|".join(["`", "craton(?!__)", *COMMAND_FUNCTIONS, "command_session_name_program", "renewal"]))
CONVERSION = re.compile(r"%(?:%|[-+#0]*[\d*]*(?:\.[\d*]+)?(?:hh|ll|[hlzjt])?[a-zA-Z])")


def split_tokens(source):
    """The tokens of C code with their offsets, without comments."""
    return [(match[0], match.start()) for match in TOKEN.finditer(source) if not match[0].startswith(("/*", "//", "\\\n"))]


def find_text_macros(source):
    """The macros without parameters whose body has a string literal and no operator."""
    macros = {}
    for name, body in DEFINITION.findall(source):
        tokens = [token for token, _ in split_tokens(body)]
        if '"' in body and tokens and all(re.match(r'["\w]', token) for token in tokens):
            macros[name] = tokens
    return macros


def is_text(token, macros):
    return token[0] == '"' or token in macros or token.startswith("PRI")


def join_text(tokens, macros):
    """The string that adjacent literals and macros make."""
    text = ""
    for token in tokens:
        if token[0] == '"':
            text += re.sub(r"\\(.)", lambda match: {"n": "\n", "t": "\t"}.get(match[1], match[1]), token[1:-1])
        elif token in macros:
            text += join_text(macros[token], macros)
        else:
            text += "u" if token.startswith("PRI") else VALUE
    return text


def split_arguments(tokens, start):
    """The token lists of the arguments from `start` to the end of the call."""
    arguments, depth = [[]], 0
    for index in range(start, len(tokens)):
        token = tokens[index]
        depth += (token in "([{") - (token in ")]}")
        if depth < 0 or token == ";":
            break
        if token == "," and depth == 0:
            arguments.append([])
        else:
            arguments[-1].append(token)
    return arguments


def evaluate_argument(tokens, macros, condition):
    """The text of an argument, if it is constant. Each `?:` takes the branch for `condition`."""
    if tokens.count("?") == 1 and ":" in tokens:
        question, colon = tokens.index("?"), tokens.index(":")
        tokens = tokens[question + 1:colon] if condition else tokens[colon + 1:]
    if tokens and all(is_text(token, macros) for token in tokens):
        return join_text(tokens, macros)
    return next((text for pattern, text in COMMAND_ARGUMENTS.items() if re.fullmatch(pattern, "".join(tokens))), VALUE)


def fill_format(text, values):
    values = iter(values)

    def convert(match):
        if match[0] == "%%":
            return "%"
        for _ in range(match[0].count("*")):
            next(values, None)
        return next(values, VALUE)

    return re.sub(r"\$[1-3NF]\b", VALUE, CONVERSION.sub(convert, text))


def find_text_end(tokens, start, macros):
    """A name between two literals can only be a macro or its parameter."""
    end = start
    while end < len(tokens):
        is_inner_name = end > start and tokens[end].isidentifier() and end + 1 < len(tokens) and tokens[end + 1][0] == '"'
        if not is_text(tokens[end], macros) and not is_inner_name:
            break
        end += 1
    return end


def read_c_messages(source, shared_macros):
    """Yields the line number and the text of each string, and of each command that a function composes."""
    macros = shared_macros | find_text_macros(source)
    located = split_tokens(source)
    tokens = [token for token, _ in located]
    index = 0
    while index < len(tokens):
        is_defined = tokens[index - 1] == "define"
        end = index if is_defined else find_text_end(tokens, index, macros)
        texts = []
        if end > index:
            text = join_text(tokens[index:end], macros)
            arguments = split_arguments(tokens, end + 1) if "%" in text and tokens[end:end + 1] == [","] else []
            texts = [fill_format(text, [evaluate_argument(each, macros, condition) for each in arguments]) for condition in (True, False)]
        elif tokens[index] in COMMAND_FUNCTIONS:
            arguments = split_arguments(tokens, index + 2)
            values = [evaluate_argument(each, macros, True) for each in arguments]
            # A variable as the last argument holds options or the whole command.
            texts = [COMMAND_FUNCTIONS[tokens[index]].format(*values[:-1], values[-1].replace(VALUE, ""))]

        for text in dict.fromkeys(texts):
            if " " in text:
                yield source.count("\n", 0, located[index][1]) + 1, text
        index = max(end, index + 1)


def read_other_messages(source):
    """Yields the number and the text of each line of a script, a unit, a page or a file of settings."""
    for number, line in enumerate(source.splitlines(), 1):
        line = re.sub(r'"\$craton"|\$craton\b', "craton", line.replace("\\`", "`"))
        line = re.sub(r"</?code>", "`", re.sub(r'"\$\{?@[^"]*"', "", line))
        yield number, re.sub(r"\$\([^()]*\)|\$\{[^{}]*\}|\{\{.*?\}\}|\$\w+", VALUE, line)


def remove_template_quotes(source):
    """In JavaScript, backquotes also enclose strings."""
    return re.sub(r"`((?:\\.|[^`\\\n])*)`", lambda match: match[0] if match[1].startswith("craton") else f'"{match[1]}"', source)


def read_messages(top):
    """Yields the file's name, the line number and the text of all messages."""
    sources = {path: path.read_text() for folder in C_FOLDERS for path in sorted(top.glob(folder + "/**/*.[ch]"))}
    macros = {}
    for path, source in sources.items():
        if path.suffix == ".h":
            macros |= find_text_macros(source)
    for path, source in sources.items():
        if not MAY_ADVISE.search(source):
            continue
        for number, text in read_c_messages(source, macros):
            yield str(path.relative_to(top)), number, text

    for path in sorted(path for pattern in OTHER_FILES for path in top.glob(pattern)):
        name = str(path.relative_to(top))
        if path.is_file() and path.suffix != ".c" and name not in SKIPPED_FILES:
            source = path.read_text(errors="replace")
            for number, text in read_other_messages(remove_template_quotes(source) if path.suffix == ".js" else source):
                yield name, number, text
