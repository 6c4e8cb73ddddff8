"""Declares what plans can observe and do for users and delegation tokens."""

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.users.consequences import token_consequences, user_consequences
from logctl.admin.users.tokens import EXPIRE, RENEW, create, observe_tokens
from logctl.admin.users.users import delete, observe_users, set_password

USER_KIND: Final = ResourceKind(
    "user",
    actions=(set_password, delete),
    observe=observe_users,
    consequences=(user_consequences,),
    shown_by="user list",
)
TOKEN_KIND: Final = ResourceKind(
    "token",
    actions=(RENEW, EXPIRE, create),
    observe=observe_tokens,
    consequences=(token_consequences,),
    shown_by="token list",
)
