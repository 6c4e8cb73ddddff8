"""The work of `record produce --transactional-id`: the whole input in one transaction, or none of it."""

from __future__ import annotations

import time
from typing import Final

from logctl.admin.contexts.session import Session
from logctl.cli.record import input as intake
from logctl.cli.record.producing import Feed, offsets_text, progress_of
from logctl.cli.record.source import InputStopped
from logctl.cli.shell import output
from logctl.cli.shell.exits import Exit
from logctl.client.admin.configs import Entity, describe_each
from logctl.client.producing.producer import ProduceOptions, Producer, Tally
from logctl.client.producing.transaction_errors import (
    CommitUnknown,
    InvalidTransactionTimeout,
    ProducerFenced,
    TransactionAbortable,
    TransactionTimedOut,
)
from logctl.client.producing.transactions import TransactionalProducer, TransactionPhase
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, LogctlError

DEFAULT_TIMEOUT_MS: Final = 900_000
"""The default of transaction.max.timeout.ms."""
_INTERRUPTED: Final = "interrupted: it is unknown whether the transaction was committed"
_MAX_TIMEOUT: Final = "transaction.max.timeout.ms"


def produce_in_transaction(
    session: Session, topic: str, options: ProduceOptions, feed: Feed, name: str, timeout_ms: int | None
) -> int:
    """`name`: the transactional id. `timeout_ms` None: the default, or the cluster's maximum if that is lower."""
    transaction = TransactionalProducer(
        session.cluster, name, options, lambda: int(time.time() * 1000), timeout_ms or DEFAULT_TIMEOUT_MS
    )
    # A wrong topic or partition must not fence a running producer, so the topic is opened first.
    producer = transaction.topic(topic, session.deadline, partition=feed.keys.partition)
    _init(session, transaction, may_lower=timeout_ms is None)
    progress = progress_of(session, producer)
    transaction.begin()
    with intake.Interrupts(termination=True) as interrupts:
        is_committed = _write(transaction, producer, feed, interrupts, progress)
    if not is_committed:
        interrupts.raise_termination()
    return Exit.DONE if is_committed else Exit.INTERRUPTED


def _init(session: Session, transaction: TransactionalProducer, may_lower: bool) -> None:
    try:
        transaction.init(session.deadline)
    except InvalidTransactionTimeout as error:
        max_ms = _max_timeout_ms(session)
        if not may_lower or max_ms is None or max_ms >= transaction.timeout_ms:
            error.hint = "give a shorter --transaction-timeout" + (f", at most {max_ms}ms" if max_ms else "")
            raise
        transaction.timeout_ms = max_ms
        _init(session, transaction, may_lower=False)


def _max_timeout_ms(session: Session) -> int | None:
    """The lowest limit of the brokers; None if the user may not read it."""
    brokers = [Entity("broker", str(broker)) for broker in session.cluster.brokers]
    answers = describe_each(session.cluster, brokers, session.deadline, [_MAX_TIMEOUT]).answers.values()
    return min((int(config.value) for configs in answers for config in configs if config.value), default=None)


def _write(
    transaction: TransactionalProducer,
    producer: Producer,
    feed: Feed,
    interrupts: intake.Interrupts,
    progress: output.Progress,
) -> bool:
    """Whether the input was committed; False after a signal. A signal during the commit does not stop the commit."""
    tally = producer.tally
    try:
        try:
            feed.send(producer, interrupts, progress)
            if not interrupts.pending:
                transaction.flush()
                transaction.check_topics()
            if interrupts.pending:
                raise KeyboardInterrupt
            transaction.commit()
        finally:
            progress.clear()
    except BaseException as error:
        if transaction.state is TransactionPhase.COMMITTING:
            raise _unknown(transaction, producer.topic, tally, error) from error
        if transaction.state is not TransactionPhase.READY:
            _abort(transaction, producer.topic)
            if isinstance(error, KeyboardInterrupt):
                return False
            raise _for_the_shell(error) from None
    records = "record" if tally.acknowledged == 1 else "records"
    output.note(f"{tally.acknowledged:,} {records} committed in topic {producer.topic} {offsets_text(tally)}".rstrip())
    return True


def _abort(transaction: TransactionalProducer, topic: str) -> None:
    try:
        transaction.abort()
    except ProducerFenced:
        pass  # the coordinator has aborted the transaction
    except (LogctlError, KeyboardInterrupt) as error:
        reason = error.message if isinstance(error, LogctlError) else "interrupted"
        output.note(f"no record of the producer's transaction was committed in topic {topic}")
        output.warn(
            f"the transaction's abort was not confirmed ({reason}); read_committed consumers of topic {topic} may wait "
            "until the transaction times out, or until you run "
            f"{_command('txn terminate', transaction.transactional_id)}"
        )
        return
    output.note(f"the transaction was aborted: no record was committed in topic {topic}")


def _for_the_shell(error: BaseException) -> BaseException:
    """The cause of an abort selects the exit code."""
    if isinstance(error, InputStopped):
        return error.cause
    if isinstance(error, TransactionTimedOut):
        error.hint = f"give a longer --transaction-timeout (the limit is {_MAX_TIMEOUT}), or split the input"
    if not isinstance(error, TransactionAbortable) or isinstance(error.cause, DeadlineExceeded):
        return error  # a write that timed out has a known outcome after the abort
    return error.cause


def _unknown(transaction: TransactionalProducer, topic: str, tally: Tally, error: BaseException) -> CommitUnknown:
    message = error.message if isinstance(error, CommitUnknown) else _INTERRUPTED
    hint = (
        f"before you produce the records again, run {_command('txn describe', transaction.transactional_id)}: "
        "PrepareCommit or CompleteCommit means that all records are committed, CompleteAbort that none is, and Ongoing "
        "that the outcome is still open"
    )
    for number, (offset, _) in sorted(tally.offsets.items())[:1]:
        read = f"record consume -p {number} --from {offset} --to {offset + 1}"
        hint += (
            f"; if another producer has used the transactional id meanwhile, run {_command(read, topic)} instead: "
            "when it succeeds, it prints a record only if your records were committed"
        )
    return CommitUnknown(message, hint)


def _command(words: str, argument: str) -> Command:
    separator = ["--"] if argument.startswith("-") else []
    return Command(t"{words.split()} {separator} {argument}")
