"""Sequences of changes: all examples in their order, or a random sequence. Files go to the current folder."""

from pathlib import Path
from random import Random

from support.change_laws.commands import EXAMPLES, FILES, PREPARATIONS, varied
from support.change_laws.judge import is_reversible


def run_examples(judge, operator, seed):
    """Interrupt and resume each example. The first reversible example of each sequence of actions is also undone, and
    repeated without a crash."""
    random, undone = Random(seed), set()
    for line in EXAMPLES:
        if line in PREPARATIONS:
            judge.prepare(operator, PREPARATIONS[line])
        plan = judge.preview(operator, line)
        assert plan, f"the example is refused: {line}"
        assert plan["steps"], f"the example has nothing to do: {line}"
        applied = judge.apply(operator, line, plan, _crash_point(plan, random))
        actions = tuple(dict.fromkeys(step["action"] for step in plan["steps"]))
        if is_reversible(plan) and actions not in undone:
            undone.add(actions)
            judge.undo(operator, applied)
            judge.apply(operator, line, plan)


def run_random(judge, operators, seed, length=16):
    """Let the operators make random changes, some with a crash, and undo some of their own plans."""
    examples = _focus(Random(seed))
    histories = {operator: [] for operator in operators}
    for number in range(length):
        random = Random(f"{seed}:{number}")
        operator = random.choice(operators)
        history = histories[operator]
        if random.random() < 0.3 and history:
            chosen = history.pop(random.choice([-1, random.randrange(len(history))]))
            applied = judge.undo(operator, chosen, random.choice([None, _crash_point(chosen.plan, random)]))
        else:
            applied = _random_change(judge, operator, varied(random.choice(examples), random), random)
        if applied:
            history.append(applied)


def _focus(random):
    """Choose a few examples, most of them neighbours, so that a run changes the same resources again and again."""
    first = random.randrange(len(EXAMPLES))
    return [*(EXAMPLES * 2)[first : first + 6], *random.sample(EXAMPLES, 4)]


def _random_change(judge, operator, line, random):
    for name in FILES.keys() & line.split():
        Path(name).write_text(text := varied(FILES[name], random))
        print(f"{name}:{text}")
    plan = judge.preview(operator, line)
    if plan is None:
        return None
    if is_reversible(plan) and random.random() < 0.2:
        return judge.abandon(operator, line, _crash_point(plan, random))
    return judge.apply(operator, line, plan, random.choice([None, _crash_point(plan, random)]))


def _crash_point(plan, random):
    """Choose a number of writes. The plan is the first; a step has two journal entries, and one request or several."""
    writes_per_step = random.choice([3, 3, 7])
    return random.randint(1, 1 + writes_per_step * len(plan["steps"]))
