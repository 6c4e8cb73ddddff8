"""Reads the text of a search as a tree of terms. Pure.

    any  = all { "or" all }
    all  = one { ["and"] one }
    one  = "not" one | "(" any ")" | term | text

People paste sentences and JSON, so `and`, `or`, `not` and parentheses are operators only where they cannot be prose:

- `and` and `or` need a term, a quoted phrase or a parenthesis beside them, or stand inside parentheses. So 'salt and
  pepper' is one text.
- `not` needs a term or a parenthesis behind it, or another operator before it. So 'not found' is one text.
- Parentheses need a term or such an operator in the same search. So 'f(x) (null)' is one text.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import pairwise
from typing import Final

from logctl.admin.records.search.terms import AllOf, AnyOf, FieldTerm, Negation, Term, TextTerm
from logctl.admin.records.search.tokens import STRING, Kind, SearchText, SearchToken, tokens_of

_KEYWORDS: Final[dict[str, Kind]] = {"and": "and", "&&": "and", "or": "or", "||": "or", "not": "not"}
_FOREIGN_SIGN: Final = re.compile(r"(?i)between|contains|eq|gt|in|is|like|lt|matches|ne|[=!<>~]+")
_PHRASES: Final = re.compile(r'(?:(?:"[^"]+"|[^][{}:,"\s]++)(?:\s+|$))++')
_PHRASE: Final = re.compile(r'"([^"]+)"|([^"\s]+(?:\s+[^"\s]+)*)')
_BEGINS_WITH_TERM: Final = re.compile(r"\s*[!(]*(?:\$[.\[=~<>!]|(?:key|value)\s*[:=~<>!]|header:|re:)")
_MAX_DEPTH: Final = 50


def search_tree(search: SearchText) -> Term | None:
    """Return what the text looks for; None if that is nothing. Raises UsageError with the position of a fault."""
    tokens = _tokens(search)
    has_terms = any(token.kind == "term" for token in tokens)
    is_cut_off = bool(tokens) and (tokens[0].kind in ("and", "or") or tokens[-1].kind in ("and", "or", "not"))
    if (is_cut_off and not has_terms) or all(token.kind in ("word", "phrase") for token in tokens):
        return _all_of(_texts(search.text.strip())) if tokens else None
    _refuse_doubtful(search, tokens)
    return _Parser(search, tokens).whole()


def _tokens(search: SearchText) -> list[SearchToken]:
    """Return the tokens with their keywords. A text that begins or ends inside a string of JSON is one word."""
    text = search.text
    if '"' in re.sub(STRING, "", text) and not _BEGINS_WITH_TERM.match(text):
        return [SearchToken("word", 0, len(text))]
    grouped = list(tokens_of(search, has_groups=True))
    has_terms = any(token.kind == "term" for token in grouped)
    tokens = _with_keywords(text, grouped, has_terms=has_terms)
    has_keywords = any(token.kind in ("and", "or", "not") for token in tokens)
    groups_term = any((first.kind, second.kind) == ("(", "term") for first, second in pairwise(tokens))
    if has_keywords or groups_term:
        return tokens
    return _with_keywords(text, list(tokens_of(search, has_groups=False)), has_terms=has_terms)


def _with_keywords(text: str, tokens: Sequence[SearchToken], *, has_terms: bool) -> list[SearchToken]:
    """Return the tokens in which each word that is an operator has that kind."""
    words = [_KEYWORDS.get(text[token.start : token.end].lower()) if token.kind == "word" else None for token in tokens]
    operands = ("term", "phrase", "(", ")", "not") if has_terms else ("phrase",)
    result: list[SearchToken] = []
    depth = 0
    for number, (token, keyword) in enumerate(zip(tokens, words, strict=True)):
        depth += {"(": 1, ")": -1}.get(token.kind, 0)
        before = result[-1].kind if result else None
        later = (tokens[place].kind for place in range(number + 1, len(tokens)) if words[place] != "not")
        behind = next(later, None)
        if keyword == "not":
            follows_operator = before in ("and", "or", "not") or (before == "(" and has_terms)
            is_prose = before == "word" and behind == "phrase"
            is_operator = follows_operator or (behind in operands and not is_prose)
        else:
            is_operator = before in operands or behind in operands or (has_terms and depth > 0)
        result.append(token._replace(kind=keyword) if keyword and is_operator else token)
    return result


def _refuse_doubtful(search: SearchText, tokens: Sequence[SearchToken]) -> None:
    """Raise UsageError where a word or a parenthesis would otherwise become a text that was not meant."""
    has_keywords = any(token.kind in ("and", "or", "not", "(") for token in tokens)
    for token in tokens:
        written = re.sub(r"""\\.|"[^"]*"|'[^']*'""", "", search.text[token.start : token.end])
        is_surplus = written.endswith(")") and written.count(")") > written.count("(")
        if has_keywords and is_surplus and token.kind != ")":
            raise search.fault(token.end - 1, "this parenthesis closes nothing", "quote a text that ends with it")
    for token, following in pairwise(tokens):
        if token.kind != "term" or following.kind != "word":
            continue
        word = search.text[following.start : following.end]
        if token.is_spaced:
            hint = "quote a value that has blanks, or write `and` before a further text"
            raise search.fault(following.start, "this word may belong to the value before it", hint)
        if isinstance(token.term, FieldTerm) and not token.term.sign and _FOREIGN_SIGN.fullmatch(word):
            hint = "compare with =, !=, <, <=, >, >=, or ~ for a regular expression, and join alternatives with `or`"
            raise search.fault(following.start, f"{word} is not a sign", hint)


def _texts(text: str) -> list[Term]:
    """Return the texts of a run of words. Quotation marks around words only group the words; beside the punctuation of
    JSON they are searched too."""
    if '"' in text and _PHRASES.fullmatch(text):
        return [TextTerm(quoted or bare) for quoted, bare in _PHRASE.findall(text)]
    return [TextTerm(text.removesuffix("…") or text)]  # a view ends a cut text with this character


def _all_of(terms: Sequence[Term]) -> Term | None:
    flat = [inner for term in terms for inner in (term.terms if isinstance(term, AllOf) else (term,))]
    return AllOf(tuple(flat)) if len(flat) > 1 else next(iter(flat), None)


class _Parser:
    """Reads the tokens by the grammar of this module. A part that is not typed yet gives None."""

    def __init__(self, search: SearchText, tokens: Sequence[SearchToken]) -> None:
        self._search = search
        self._tokens = tokens
        self._next = 0

    def whole(self) -> Term | None:
        return self._any(0)

    def _kind(self) -> Kind | None:
        return self._tokens[self._next].kind if self._next < len(self._tokens) else None

    def _take(self) -> SearchToken:
        self._next += 1
        return self._tokens[self._next - 1]

    def _any(self, depth: int) -> Term | None:
        alternatives = [self._all(depth)]
        while self._kind() == "or":
            self._take()
            alternatives.append(self._all(depth))
        terms = [term for term in alternatives if term is not None]
        return AnyOf(tuple(terms)) if len(terms) > 1 else next(iter(terms), None)

    def _all(self, depth: int) -> Term | None:
        terms = [self._one(depth)]
        while self._kind() not in (None, "or", ")"):
            if self._kind() == "and":
                self._take()
            terms.append(self._one(depth))
        return _all_of([term for term in terms if term is not None])

    def _one(self, depth: int) -> Term | None:
        search, kind = self._search, self._kind()
        if kind is None:
            if search.is_unfinished:
                return None
            raise search.fault(len(search.text), "a term is missing")
        token = self._take()
        if depth > _MAX_DEPTH:
            raise search.fault(token.start, f"more than {_MAX_DEPTH} levels are nested")
        if kind in ("and", "or", ")"):
            raise search.fault(token.start, "a term is missing before this", "quote a word to search for it")
        if kind == "not":
            negated = self._one(depth + 1)
            return None if negated is None else Negation(negated)
        if kind == "(":
            return self._group(token, depth + 1)
        return token.term if kind == "term" else self._text(token)

    def _group(self, opening: SearchToken, depth: int) -> Term | None:
        inner = self._any(depth)
        if self._kind() == ")":
            self._take()
        elif not self._search.is_unfinished:
            raise self._search.fault(opening.start, "this parenthesis is not closed")
        return inner

    def _text(self, first: SearchToken) -> Term | None:
        """Read a run of words, or the quoted phrase that begins such a run."""
        run = [first]
        while self._kind() in ("word", "phrase"):
            run.append(self._take())
        if all(token.kind == "phrase" for token in run):
            self._next -= len(run) - 1
            return TextTerm(self._search.text[first.start + 1 : first.end - 1])
        return _all_of(_texts(self._search.text[first.start : run[-1].end]))
