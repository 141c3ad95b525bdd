"""The importer of the packed agent, mostly in a process of its own."""

import subprocess
import sys
import zipfile
from concurrent.futures import ThreadPoolExecutor
from importlib.util import MAGIC_NUMBER
from marshal import dumps
from types import ModuleType, SimpleNamespace

import pytest

from etcd_component.agent.system import importer

START = f"""
import os, runpy, threading, traceback
runpy.run_path({importer.__file__!r})["install"]("archive")
"""


@pytest.fixture
def run(tmp_path):
    def with_modules(script, entries):
        (tmp_path / "archive").write_text("#!/usr/bin/python3\n")
        with zipfile.ZipFile(tmp_path / "archive", "a") as archive:
            for name, content in {"__init__.py": "", **entries}.items():
                archive.writestr(f"pack/{name}", content)
        argv = [sys.executable, "-IS", "-c", START + script]
        return subprocess.check_output(argv, cwd=tmp_path, text=True).split()

    return with_modules


def test_module_runs_once_at_its_first_use_although_the_archive_is_gone(run):
    script = (
        "from pack import one\nimport pack.one\n"
        "os.remove('archive'); print('imported'); print(one.value, one.value)"
    )
    assert run(script, {"one.py": "print('runs'); value = 1"}) == ["imported", "runs", "1", "1"]


def test_modules_come_from_the_archive_that_an_update_has_replaced(run):
    script = (
        "open('new', 'w').close(); os.replace('new', 'archive')\n"
        "from pack.one import value; print(value)"
    )
    assert run(script, {"one.py": "value = 1"}) == ["1"]


def test_archive_takes_no_descriptor_of_a_closed_standard_stream(run):
    script = (
        f"os.close(0); runpy.run_path({importer.__file__!r})['install']('archive')\n"
        "os.dup2(os.open(os.devnull, os.O_RDONLY), 0); from pack.one import value; print(value)"
    )
    assert run(script, {"one.py": "value = 1"}) == ["1"]


def test_modules_of_the_standard_library_load_as_usual(run):
    script = "import dataclasses, inspect; print(type(inspect) is type(os))"
    assert run(script, {}) == ["True"]


def test_value_that_is_set_before_the_first_use_stays(run):
    script = "from pack import one; one.value = 2; print(one.value)"
    assert run(script, {"one.py": "value = 1"}) == ["2"]


def test_other_thread_waits_until_the_module_has_run(run):
    module = "import __main__\nvalue = 'half'\n__main__.other.start(); __main__.other.join(0.2)\n"
    script = (
        "from pack import one\n"
        "other = threading.Thread(target=lambda: print(one.value))\none.value; other.join()"
    )
    assert run(script, {"one.py": f"{module}value = 'whole'"}) == ["whole"]


def test_child_can_use_a_module_that_another_thread_was_running_at_the_fork(run):
    module = "import __main__, time\n__main__.began.set(); time.sleep(0.2); value = 'whole'"
    script = (
        "import signal; from pack import one\nbegan = threading.Event()\n"
        "threading.Thread(target=lambda: one.value).start(); began.wait()\n"
        "if os.fork(): os.wait()\n"
        "else: signal.alarm(60); print(one.value, flush=True); os._exit(0)"
    )
    assert run(script, {"one.py": module}) == ["whole"]


def test_interrupted_module_runs_again_and_tracebacks_show_its_source(run):
    module = "import __main__\nvalue = 1 // __main__.divisor"
    script = (
        "from pack import one\ndivisor = 0\n"
        "try: one.value\n"
        "except ZeroDivisionError: print('1 // __main__.divisor' in traceback.format_exc())\n"
        "divisor = 1; print(one.value)"
    )
    assert run(script, {"one.py": module}) == ["True", "1"]


@pytest.mark.parametrize(("magic", "used"), [(MAGIC_NUMBER, "stored"), (b"else", "source")])
def test_byte_code_is_used_only_by_the_python_that_made_it(run, magic, used):
    stored = magic + bytes(12) + dumps(compile("value = 'stored'", "", "exec"))
    entries = {"one.py": "value = 'source'", "one.pyc": stored}
    assert run("from pack.one import value; print(value)", entries) == [used]


def test_module_is_compiled_once_for_each_source():
    code = importer.compile_module("one.py", b"value = 1")
    assert importer.compile_module("one.py", b"value = 1") is code
    assert importer.compile_module("one.py", b"value = 2") != code


def test_module_runs_once_and_keeps_other_threads_out_meanwhile(monkeypatch):
    monkeypatch.setattr(importer, "_lock", type(importer._lock)())
    entered = []

    def get_code(_name):
        with ThreadPoolExecutor() as other:
            entered.append(other.submit(importer._lock.acquire, blocking=False).result())
        return "value = 1"

    module = ModuleType("one")
    module.__loader__ = SimpleNamespace(get_code=get_code)
    module.__class__ = importer._Unused
    assert (module.value, module.value) == (1, 1)
    assert entered == [False]


def test_thread_that_has_waited_for_a_module_does_not_run_it_again():
    module = ModuleType("one")
    module.__loader__, module.value = SimpleNamespace(get_code=lambda _: "value = 1"), 2
    importer._run(module)
    assert module.value == 2
