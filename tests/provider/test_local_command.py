"""The stand-in's `local.Command` is no kinder than that of the official plugin 1.2.1.

The expectations are what the official plugin answered to the same calls.
"""

import asyncio
import os

import pytest
from standin.command import CommandProvider
from standin.wire import UNKNOWN, secret

from dev.waiting import eventually
from tests.support.running.waiting import has_ended

from .commands import COPY, LOCAL, REMOTE, create, failure, run, urn
from .support import served

pytestmark = pytest.mark.slow

INPUTS = {
    "interpreter": ["/bin/sh", "-c", 'eval "$2"', "launcher", "host=a"],
    "create": "cat",
    "delete": "cat",
    "stdin": secret("hush"),
    "triggers": ["a"],
    "addPreviousOutputInEnv": False,
}
STATE = INPUTS | {"stdout": "hush", "stderr": ""}


async def call(method, token=LOCAL, **request):
    async with served(CommandProvider) as plugin:
        return await plugin.call(method, {"urn": urn(token), "id": "c1", **request})


def answer(method, token=LOCAL, **request):
    return asyncio.run(call(method, token, **request))


def error(method, token=LOCAL, **request):
    return asyncio.run(failure(call(method, token, **request)))[1]


def without(properties, name):
    return {key: value for key, value in properties.items() if key != name}


@pytest.mark.parametrize(
    ("news", "checked"),
    [
        (INPUTS, INPUTS),
        ({"stdin": None, "environment": {}}, {"environment": {}}),
        ({"interpreter": ["sh", UNKNOWN]}, {"interpreter": ["sh", UNKNOWN]}),
        ({"interpreter": UNKNOWN, "triggers": UNKNOWN}, {"triggers": UNKNOWN}),
        ({"interpreter": secret(UNKNOWN)}, {}),
    ],
)
def test_check_adds_nothing_and_drops_nulls_and_an_unknown_interpreter(news, checked):
    assert answer("Check", news=news) == {"inputs": checked}


def test_check_refuses_what_is_no_string():
    news = {"stdin": 1, "interpreter": ["sh", 22, None], "environment": {"PORT": secret(22)}}
    assert [each["reason"] for each in answer("Check", news=news)["failures"]] == [
        f"Property '{place}' must be a string"
        for place in ("stdin", "interpreter[1]", "interpreter[2]", "environment[PORT]")
    ]


@pytest.mark.parametrize(
    ("news", "path", "kind"),
    [
        (
            INPUTS | {"interpreter": [*INPUTS["interpreter"][:4], UNKNOWN]},
            "interpreter[4]",
            "UPDATE",
        ),
        (INPUTS | {"stdin": "hush"}, "stdin", "UPDATE"),
        (INPUTS | {"delete": "true"}, "delete", "UPDATE"),
        (INPUTS | {"triggers": ["b"]}, "triggers[0]", "UPDATE"),
        (INPUTS | {"triggers": UNKNOWN}, "triggers", "UPDATE_REPLACE"),
        (without(INPUTS, "triggers"), "triggers", "DELETE_REPLACE"),
    ],
)
def test_only_triggers_as_a_whole_replace(news, path, kind):
    reply = answer("Diff", olds=STATE, oldInputs=INPUTS, news=news)
    assert reply["detailedDiff"] == {path: {"kind": kind}}
    assert reply.get("replaces") == (["triggers"] if path == "triggers" else None)


def test_diff_compares_the_recorded_inputs_but_takes_ignored_ones_from_the_outputs():
    def diffs(**request):
        return answer("Diff", news=INPUTS, **request).get("diffs")

    edited = {"create": "true"}
    assert diffs(olds=STATE, oldInputs=INPUTS | {"connection": {"host": "a"}}) == ["connection"]
    assert diffs(olds=STATE | edited, oldInputs=INPUTS) is None
    assert diffs(olds=STATE | edited, oldInputs=INPUTS, ignoreChanges=["create"]) == ["create"]


@pytest.mark.parametrize(
    ("change", "stdout"),
    [({"delete": "true"}, UNKNOWN), ({"dir": UNKNOWN}, UNKNOWN), ({"dir": "/"}, "hush")],
)
def test_the_preview_of_an_update_keeps_the_output_if_an_input_is_only_added(change, stdout):
    reply = answer("Update", olds=STATE, news=INPUTS | change, preview=True)
    assert reply["properties"]["stdout"] == stdout


def test_the_state_is_the_inputs_and_both_streams_which_are_never_secret():
    assert answer("Create", properties=INPUTS)["properties"] == STATE
    assert answer("Create", properties={})["properties"] == {"stdout": "", "stderr": ""}


def test_a_deletion_takes_script_interpreter_and_stdin_from_the_outputs():
    script = "cat; echo $1; exit 1"
    text = error("Delete", properties=STATE | {"delete": script}, oldInputs=INPUTS)
    assert text == f'exit status 1: running "{script}":\nhushhost=a\n'


@pytest.mark.parametrize(
    ("token", "state", "reason"),
    [
        (LOCAL, STATE | {"connection": {"host": "a"}}, "Unknown property 'connection'"),
        (LOCAL, without(STATE, "stdout"), "Missing required property 'stdout'"),
        (LOCAL, STATE | {"interpreter": ["sh", 22]}, "Property 'interpreter[1]' must be a string"),
        (REMOTE, without(STATE, "interpreter"), "Missing required property 'connection'"),
    ],
)
def test_a_badly_edited_state_fails_update_and_deletion(token, state, reason):
    expected = f"1 failures decoding:\n\t{reason}"
    assert error("Update", token, olds=state, preview=True) == expected
    assert error("Delete", token, properties=state) == expected


def test_a_refresh_refuses_unknown_properties_but_not_missing_ones():
    state = without(STATE, "stdout")
    assert answer("Read", properties=state, inputs=INPUTS)["properties"] == state
    assert "Unknown property 'source'" in error("Read", properties=STATE, inputs={"source": "a"})
    assert "Unknown property 'stdout'" in error("Read", COPY, properties={"stdout": ""})


def test_the_process_is_in_the_group_of_the_plugin_and_an_empty_stdin_is_no_pipe():
    script = "cut -d' ' -f5 /proc/$$/stat; readlink /proc/$$/fd/0"
    outputs = answer("Create", properties={"create": script, "stdin": ""})["properties"]
    assert outputs["stdout"].split() == [str(os.getpgrp()), "/dev/null"]


def test_output_must_be_text_and_a_logged_line_shorter_than_64_kib():
    def line(length):
        return {"create": f"printf '%{length}s\\n' a"}

    assert len(answer("Create", properties=line(65535))["properties"]["stdout"]) == 65535
    assert "hangs at a logged line" in error("Create", properties=line(65536))
    unlogged = answer("Create", properties=line(65536) | {"logging": "stderr"})
    assert len(unlogged["properties"]["stdout"]) == 65536
    assert "invalid UTF-8" in error("Create", properties={"create": r"printf '\377'"})


def test_cancelling_kills_only_the_process_waits_for_its_child_and_starts_no_other(tmp_path):
    async def test():
        async with served(CommandProvider) as plugin:
            gate = tmp_path / "gate"
            script = f"(until [ -e {gate} ]; do sleep 0.02; done; echo child) & echo $$; wait"
            task = asyncio.create_task(failure(create(plugin, {"create": script}, LOCAL)))
            try:
                await asyncio.to_thread(eventually, "the shell's ID", plugin.engine.status, 240)
                (pid,) = plugin.engine.status()
                await plugin.call("Cancel", {})
                await asyncio.to_thread(
                    eventually, "the shell ends", lambda: has_ended(int(pid)), 240
                )
            finally:
                gate.touch()
            assert (await task)[1] == f'signal: killed: running "{script}":\n{pid}\nchild\n'
            _, text = await failure(create(plugin, {"create": "echo ran"}, LOCAL))
            assert text == 'context canceled: running "echo ran":\n'

    run(test())
