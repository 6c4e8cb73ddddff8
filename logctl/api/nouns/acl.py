"""The methods of `Connection.acl`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal

from logctl.api.exports import AclExport
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, File, Names

if TYPE_CHECKING:
    from logctl.api import rows


class AclCommands(AclExport):
    """List, explain, grant and revoke ACLs."""

    def list(
        self,
        *,
        principal: Names = OMITTED,
        deny_principal: Names = OMITTED,
        host: Names = OMITTED,
        operation: Names = OMITTED,
        topic: Names = OMITTED,
        group: Names = OMITTED,
        cluster: bool = False,
        transactional_id: Names = OMITTED,
        delegation_token: Names = OMITTED,
        user_principal: Names = OMITTED,
        permission: Literal["allow", "deny"] | None = None,
        pattern: Literal["any", "literal", "prefixed", "match"] = "any",
    ) -> Rows[rows.ListedAcl]:
        """List the ACLs that match every option given.

        Returns the rows of `logctl acl list`.

        Args:
            principal: Principal that the ACLs apply to.
            deny_principal: Principal that the ACLs deny.
            host: Client address that the ACLs apply to.
            operation: Operation that the ACLs cover: read, write, describe, ... or all.
            topic: Topic that the ACLs apply to; '*' is the wildcard.
            group: Group that the ACLs apply to.
            cluster: Select the cluster as the resource of the ACLs.
            transactional_id: Transactional id that the ACLs apply to.
            delegation_token: Delegation token that the ACLs apply to.
            user_principal: User whose delegation tokens the ACLs apply to.
            permission: Remove only ACLs with this permission type.
            pattern: Select ACLs by pattern type; 'match' selects the literal, prefixed and '*' ACLs that apply to the
                named resource.
        """
        return self._read("acl list", locals())

    def explain(
        self,
        *,
        principal: Names = OMITTED,
        host: Names = OMITTED,
        operation: Names = OMITTED,
        topic: Names = OMITTED,
        group: Names = OMITTED,
        cluster: bool = False,
        transactional_id: Names = OMITTED,
        delegation_token: Names = OMITTED,
        user_principal: Names = OMITTED,
    ) -> Rows[rows.ExplainedAccess]:
        """Show whether a principal may perform an operation, which ACL decides, and how to change the result.

        Returns the rows of `logctl acl explain`.

        Args:
            principal: Principal that the ACLs apply to.
            host: Client address that the ACLs apply to.
            operation: Operation that the ACLs cover: read, write, describe, ... or all.
            topic: Topic that the ACLs apply to; '*' is the wildcard.
            group: Group that the ACLs apply to.
            cluster: Select the cluster as the resource of the ACLs.
            transactional_id: Transactional id that the ACLs apply to.
            delegation_token: Delegation token that the ACLs apply to.
            user_principal: User whose delegation tokens the ACLs apply to.
        """
        return self._read("acl explain", locals())

    def grant(
        self,
        *,
        principal: Names = OMITTED,
        deny_principal: Names = OMITTED,
        host: Names = OMITTED,
        deny_host: Names = OMITTED,
        operation: Names = OMITTED,
        topic: Names = OMITTED,
        group: Names = OMITTED,
        cluster: bool = False,
        transactional_id: Names = OMITTED,
        delegation_token: Names = OMITTED,
        user_principal: Names = OMITTED,
        pattern: Literal["literal", "prefixed"] | None = None,
    ) -> Plan:
        """Add ACLs that allow or deny principals operations on resources.

        Returns the plan of `logctl acl grant`; its `apply()` makes the change.

        Args:
            principal: Principal that the ACLs allow.
            deny_principal: Principal that the ACLs deny.
            host: Client IP address or range that the ACLs allow. Default: any host.
            deny_host: Client IP address or range that the ACLs deny. Default: any host.
            operation: Operation that the ACLs cover: read, write, describe, ... or all.
            topic: Topic that the ACLs apply to; '*' is the wildcard.
            group: Group that the ACLs apply to.
            cluster: Select the cluster as the resource of the ACLs.
            transactional_id: Transactional id that the ACLs apply to.
            delegation_token: Delegation token that the ACLs apply to.
            user_principal: User whose delegation tokens the ACLs apply to.
            pattern: Match resource names exactly (literal, the default) or by prefix.
        """
        return self._change("acl grant", locals())

    def revoke(
        self,
        *,
        principal: Names = OMITTED,
        deny_principal: Names = OMITTED,
        host: Names = OMITTED,
        deny_host: Names = OMITTED,
        operation: Names = OMITTED,
        topic: Names = OMITTED,
        group: Names = OMITTED,
        cluster: bool = OMITTED,
        transactional_id: Names = OMITTED,
        delegation_token: Names = OMITTED,
        user_principal: Names = OMITTED,
        pattern: Literal["any", "literal", "prefixed", "match"] = "literal",
        permission: Literal["allow", "deny"] = OMITTED,
    ) -> Plan:
        """Remove the ACLs that match every option given.

        Returns the plan of `logctl acl revoke`; its `apply()` makes the change.

        Args:
            principal: Principal that the ACLs apply to.
            deny_principal: Principal that the ACLs deny.
            host: Client address that the ACLs apply to.
            deny_host: Client IP address or range that the ACLs deny. Default: any host.
            operation: Operation that the ACLs cover: read, write, describe, ... or all.
            topic: Topic that the ACLs apply to; '*' is the wildcard.
            group: Group that the ACLs apply to.
            cluster: Select the cluster as the resource of the ACLs.
            transactional_id: Transactional id that the ACLs apply to.
            delegation_token: Delegation token that the ACLs apply to.
            user_principal: User whose delegation tokens the ACLs apply to.
            pattern: Select ACLs by pattern type; 'match' selects the literal, prefixed and '*' ACLs that apply to the
                named resource.
            permission: Remove only ACLs with this permission type.
        """
        return self._change("acl revoke", locals())

    def preset_producer(
        self,
        *,
        principal: Names = OMITTED,
        deny_principal: Names = OMITTED,
        host: Names = OMITTED,
        deny_host: Names = OMITTED,
        topic: Names = OMITTED,
        transactional_id: Names = OMITTED,
        idempotent: bool = False,
        pattern: Literal["literal", "prefixed"] | None = None,
        remove: bool = False,
    ) -> Plan:
        """Grant a producer's ACLs: write, describe and create on topics, write and describe on transactional ids.

        Returns the plan of `logctl acl preset producer`; its `apply()` makes the change.

        Args:
            principal: Principal that the ACLs allow.
            deny_principal: Principal that the ACLs deny.
            host: Client IP address or range that the ACLs allow. Default: any host.
            deny_host: Client IP address or range that the ACLs deny. Default: any host.
            topic: Topic that the ACLs apply to; '*' is the wildcard.
            transactional_id: Transactional id that the ACLs apply to.
            idempotent: Also grant IdempotentWrite, which brokers before 3.0 require.
            pattern: Match resource names exactly (literal, the default) or by prefix.
            remove: Revoke the ACLs instead of granting them.
        """
        return self._change("acl preset producer", locals())

    def preset_consumer(
        self,
        *,
        principal: Names = OMITTED,
        deny_principal: Names = OMITTED,
        host: Names = OMITTED,
        deny_host: Names = OMITTED,
        topic: Names = OMITTED,
        group: Names = OMITTED,
        pattern: Literal["literal", "prefixed"] | None = None,
        remove: bool = False,
    ) -> Plan:
        """Grant a consumer's ACLs: read and describe on topics, and read on the group.

        Returns the plan of `logctl acl preset consumer`; its `apply()` makes the change.

        Args:
            principal: Principal that the ACLs allow.
            deny_principal: Principal that the ACLs deny.
            host: Client IP address or range that the ACLs allow. Default: any host.
            deny_host: Client IP address or range that the ACLs deny. Default: any host.
            topic: Topic that the ACLs apply to; '*' is the wildcard.
            group: Group that the ACLs apply to.
            pattern: Match resource names exactly (literal, the default) or by prefix.
            remove: Revoke the ACLs instead of granting them.
        """
        return self._change("acl preset consumer", locals())

    def preset_streams(
        self,
        application: str,
        *,
        principal: Names = OMITTED,
        host: Names = OMITTED,
        input_topic: Names = OMITTED,
        output_topic: Names = OMITTED,
        exactly_once: bool = False,
        pattern: Literal["literal", "prefixed"] | None = None,
        remove: bool = False,
    ) -> Plan:
        """Grant a Kafka Streams application's ACLs: on its input, output and internal topics, and on its group.

        Returns the plan of `logctl acl preset streams`; its `apply()` makes the change.

        Args:
            application: The application.id of the Kafka Streams application.
            principal: Principal that the ACLs allow.
            host: Client IP address or range that the ACLs allow. Default: any host.
            input_topic: Topic that the application reads.
            output_topic: Topic that the application writes.
            exactly_once: Also grant the transactional ids that exactly_once_v2 needs.
            pattern: Match resource names exactly (literal, the default) or by prefix.
            remove: Revoke the ACLs instead of granting them.
        """
        return self._change("acl preset streams", locals())

    def preset_team(
        self,
        *,
        principal: Names = OMITTED,
        host: Names = OMITTED,
        read_only: bool = False,
        remove: bool = False,
    ) -> Plan:
        """Grant an operator's ACLs for the shared journal of `logctl audit share`.

        Returns the plan of `logctl acl preset team`; its `apply()` makes the change.

        Args:
            principal: Principal that the ACLs allow.
            host: Client IP address or range that the ACLs allow. Default: any host.
            read_only: Grant only the ACLs for reading, as an exporter needs them.
            remove: Revoke the ACLs instead of granting them.
        """
        return self._change("acl preset team", locals())

    def import_(
        self,
        file: File,
    ) -> Plan:
        """Add the ACLs from a file written by `logctl acl export` or `logctl acl list -o yaml`. No ACL is removed.

        Returns the plan of `logctl acl import`; its `apply()` makes the change.

        Args:
            file: A YAML or JSON file with an `acls` list; '-' reads stdin.
        """
        return self._change("acl import", locals())
