"""No code decides by logctl's own sentences, which may be reworded: errors and findings have classes, codes and fields.

The syntax trees are searched for tests and cuts of an expression that is named like a sentence (`error.message`,
`finding.hint`, `str(error)`), and for searches for several words in any expression. The functions that may do so are
listed here, each with its reason.
"""

import ast
import re

import pytest
from support.syntax_trees import IN_ONE_WORKER, nodes_of, syntax_trees

pytestmark = [pytest.mark.slow, IN_ONE_WORKER]

FOREIGN_TEXT = {
    "admin/moves/wave_run.py:_is_cordon_refusal": "a controller",
    "admin/expressions/expressions.py:_syntax": "the CEL library",
    "admin/records/document_formats.py:_from_msgpack": "shortens msgspec's message",
    "admin/records/decoding.py:is_text": "Python's UTF-8 decoder",
    "admin/contexts/ssh_connection.py:_unreachable": "paramiko",
    "admin/contexts/openssh_login.py:connect": "ssh",
    "admin/contexts/openssh_login.py:_failure": "ssh",
    "security/proxy_tunnel.py:connect": "python-socks",
    "security/sasl/exchange.py:_refused": "Amazon MSK",
    "cli/misuse.py:corrected": "Click",
    "cli/service/background.py:_wait_until_ready": "a JVM's log",
    "client/routing.py:refusal": "a broker",
    "common/metrics/endpoint.py:_listen": "Python's socket module",
    "local/jvm/maven.py:_not_fetched": "Maven",
    "local/jvm/reasons.py:_root_cause": "a JVM's output",
    "schemas/protobuf/descriptors.py:pool_of": "protobuf",
    "security/sasl/oauth.py:from_endpoint": "OpenSSL's name of an error",
    "security/tls_refusals.py:_alert": "OpenSSL's name of an error",
    "security/tls_refusals.py:explain": "OpenSSL's name of an error",
    "services/connect/admin/failed_record.py:refusal_test": "a connector's stack trace",
    "services/connect/admin/rest.py:_passing_fault": "a Connect worker",
    "services/connect/admin/rest.py:_refusal": "shortens a Connect worker's message",
    "services/connect/admin/status.py:root_cause": "shortens a connector's stack trace",
    "services/runtime/listening.py:listening_socket": "Python's socket module",
    "services/sql/model/adhoc/failures.py:failure_sentence": "shortens DuckDB's message",
    "services/sql/model/adhoc/pull_translation.py:_resolve": "DuckDB quotes the name of a missing field",
    "services/sql/model/duckdb_faults.py:found_in": "DuckDB",
    "tier/cloud_faults.py:fault": "obstore",
    "wire/compression.py:_grow_until_it_fits": "cramjam",
}
"""The functions that read the text of another program or library."""
STORED_TEXT = {
    "admin/journal/history.py:_error_code": "an error that an earlier release has journalled",
    "admin/changes/plan_files.py:state_file_owners": "the owners, which a stored plan has only in its title",
    "admin/journal/history_filter.py:_authors": "the author of a journal entry, with the caller of sudo",
    "admin/state/lint.py:_finding": "the FILE:LINE with which every reader of files begins its errors",
    "admin/topics/tier_status.py:advises_verify": "the hint in a DescribeTieredStorage response",
    "engine/simulation/machine.py:_log_event": "a simulated node's log, in which an internal fault fails the run",
    "services/backup/admin/restore.py:_may_concern": "the warnings that a backup point has stored",
}
"""The functions that read a log or a served format, which has only the sentence."""
REPETITIONS = {
    "admin/changes/failures.py:with_name": "the resource, and Kafka's name of the error",
    "admin/changes/preview.py:_is_named": "the resource",
    "admin/health/causes/listing.py:repeats_finding": "a finding that a cause quotes",
    "admin/playbooks/account.py:advise": "the command that continues the run",
    "admin/playbooks/remote_access.py:_answers": "the host",
    "services/registry/admin/listing.py:": "the field",
    "tui/dialogs/job_text.py:_repeats_error": "the job's error",
    "tui/screens/playbooks.py:_about": "a sentence in a playbook's summary",
    "tui/widgets/view_frame.py:_problem": "the resource",
}
"""The functions that search a text only so that a name or a sentence is not shown twice."""

_SENTENCE = re.compile(r"(?:^|_)(?:message|hint|sentence|problem|advice|reason|said|note|warning|detail|stderr)$")
_ERROR = re.compile(r"(?:^|_)(?:error|failure|fault|refusal)$")
_TWO_WORDS = "[a-z]{2} [a-z]{2}"
_STRING_TESTS = {"startswith", "endswith", "removeprefix", "removesuffix", "find", "index"}
_CUTS = {"split", "rsplit", "partition", "rpartition"}
_PATTERN_TESTS = {"search", "match", "fullmatch", "findall"}


def name_of(node: ast.AST) -> str:
    """Return the name of a variable or an attribute, or the key of an item."""
    if isinstance(node, ast.Subscript) and isinstance(node.slice, ast.Constant):
        return str(node.slice.value)
    return getattr(node, "attr", None) or getattr(node, "id", "")


def is_sentence(node: ast.AST) -> bool:
    if isinstance(node, ast.BoolOp):
        return any(map(is_sentence, node.values))
    if isinstance(node, ast.Call) and name_of(node.func) in ("lower", "strip") and not node.args:
        return is_sentence(node.func.value) if isinstance(node.func, ast.Attribute) else False
    if isinstance(node, ast.Call):
        return name_of(node.func) == "str" and any(_ERROR.search(name_of(argument)) for argument in node.args)
    return bool(_SENTENCE.search(name_of(node)))


def has_text(node: ast.AST, pattern: str) -> bool:
    """Return whether the expression is a string, or a format string, with the pattern in its fixed text."""
    parts = node.values if isinstance(node, ast.JoinedStr) else [node]
    texts = (part.value for part in parts if isinstance(part, ast.Constant) and isinstance(part.value, str))
    return any(re.search(pattern, text) for text in texts)


def decides_by_text(node: ast.Compare | ast.Call) -> bool:
    if isinstance(node, ast.Compare):
        left, right = node.left, node.comparators[0]
        if isinstance(node.ops[0], ast.In | ast.NotIn):
            return is_sentence(right) or has_text(left, _TWO_WORDS)
        is_text = has_text(right, " ") or (isinstance(right, ast.Name) and right.id.isupper())
        return isinstance(node.ops[0], ast.Eq | ast.NotEq) and is_sentence(left) and is_text
    if not (isinstance(node.func, ast.Attribute) and node.args):
        return False
    method, subject, argument = node.func.attr, node.func.value, node.args[0]
    if method in _PATTERN_TESTS:
        return any(map(is_sentence, node.args))
    if method in _STRING_TESTS or (method in _CUTS and has_text(argument, "[a-z]{2}")):
        return is_sentence(subject) or has_text(argument, _TWO_WORDS) or name_of(argument).endswith("_TITLE")
    return False


def function_at(path: str, line: int) -> str:
    """Return `PATH:FUNCTION` for the outermost function with the line."""
    functions = (node for node in ast.walk(syntax_trees()[path]) if isinstance(node, ast.FunctionDef))
    name = next((node.name for node in functions if node.lineno <= line <= node.end_lineno), "")
    return f"{path.removeprefix('logctl/')}:{name}"


def test_only_the_listed_functions_decide_by_a_sentence():
    deciding = {
        function_at(path, node.lineno) for path, node in nodes_of(ast.Compare, ast.Call) if decides_by_text(node)
    }
    assert deciding == {*FOREIGN_TEXT, *STORED_TEXT, *REPETITIONS}


@pytest.mark.parametrize(
    "code",
    [
        '"is not one of them" in error.message',
        '"--port" not in error.hint',
        '"cordoned" in str(error).lower()',
        '(condition.problem or "").startswith(AHEAD)',
        'finding.sentence.rpartition(" is ")',
        'found["hint"].removeprefix(NEEDS)',
        'error.message == f"group {name} does not exist"',
        'text.endswith("has no versions yet")',
        "reason == _WITHIN_COMMITS",
        "_REFUSED.search(failure.message)",
    ],
)
def test_each_form_of_such_a_decision_is_found(code):
    assert decides_by_text(ast.parse(code, mode="eval").body)


def test_no_code_reads_the_errors_that_a_logctl_command_prints():
    """A command prints `error: ` and `hint: ` lines for the operator. Code calls the function behind the command."""
    reading = {
        function_at(path, call.lineno)
        for path, call in nodes_of(ast.Call)
        if name_of(call.func) in _STRING_TESTS | _CUTS
        and any(isinstance(part, ast.Constant) and part.value in ("error: ", "hint: ") for part in call.args)
    }
    assert reading == {"admin/listings/wording.py:last_lines"}  # only leaves out advice from the output of any command
