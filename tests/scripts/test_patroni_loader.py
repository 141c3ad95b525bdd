"""The guest and Patroni's own loader read random configurations alike. `SEED=1` chooses others."""

import json
import os
import random
import re
import subprocess
import sys
from pathlib import Path

import pytest

from dev.lab.postgres import PATRONI_5, locked_patroni, other_patroni
from etcd_component.guest.patroni import patroni_defects
from etcd_component.guest.programs import configuration
from etcd_component.guest.programs.installations import Installation
from etcd_component.guest.steps import texts
from etcd_component.guest.system import accounts
from etcd_component.guest.system.systemd import Unit
from etcd_component.shared.patroni.compatibility import reads_any_login_variable

CASES = 300
BASE = "scope: main\npostgresql: {name: db-1}\nshared: &shared {username: merged, port: 7}\n"
TOP = {
    "name": ["db-2", ""],
    "namespace": ["/pg/", "a//b", ""],
    "Scope": ["capital"],
    "citus": ["{group: 0, database: d}", "{group: 1}", "{group: '2', database: d}"],
    "etcd": ["", "", "{}", "{host: v2.test}"],
    "consul": ["", "", "{host: consul.test}"],
    "zookeeper": ["{hosts: zoo.test}"],
    "raft": ["{}"],
}
ETCD3 = {
    "hosts": [
        "a.test:1, b.test",
        "[a.test, 5]",
        "\n  - '[::1]:2' #\n  - fd00::1:3",
        "|-\n    c.test",
    ],
    "host": ["h.test", "h.test:4"],
    "port": ["5"],
    "protocol": ["https"],
    "url": ["", "https://u.test", "http://user:word@u.test:6"],
    "proxy": ["", "https://p.test:8"],
    "srv": ["", "s.test"],
    "use_proxies": ["on", "false", "'false'", ""],
    "namespace": ["/inner/"],
    "username": ["name", "7", ""],
    "Password": ["capital"],
    "password": ["'a # b'", "größe", "1234", "yes", ""],
    "cacert": ["/ca", ""],
    "ca_cert": ["/other-ca"],
    "key": ["/key"],
    "<<": ["*shared"],
}
VARIABLES = {
    "SCOPE": ["", "variable"],
    "NAMESPACE": ["", "/v"],
    "NAME": ["db-3"],
    "CITUS_GROUP": ["3", "x"],
    "CITUS_DATABASE": ["d"],
    "ETCD_HOST": ["", "v2.test"],
    "ETCD_VERSION": ["3"],
    "ETCD3_HOSTS": ["v.test:1,w.test", "'v.test:1','w.test:2'", "- v.test\n- w.test", "[broken"],
    "ETCD3_HOST": ["v.test:9"],
    "ETCD3_NAMESPACE": ["/of-etcd"],
    "ETCD3_PORT": ["10", "x"],
    "ETCD3_USERNAME": ["", "variable"],
    "ETCD3_PASSWORD": ["", "variable"],
    "ETCD3_CACERT": ["", "/variable"],
    "ETCD3_USE_PROXIES": ["Yes", "off", "x"],
    "ETCD3_SRV_DOMAIN": ["s.test"],
    "etcd3_password": ["small"],
}
DATABASES = ("[d]", "[d, e]", "[]", "d", "d, e", "[1]", "- d", "[broken", "", "~")
EMPTY = ("''", "' '", "{}", "[]", "0", "off", "~")
DELIVERED = (
    "etcd3: {hosts: ['m.test:1'], protocol: https, cacert: /a, cert: /b, key: /c,"
    " username: u, password: p}"
)


@pytest.fixture
def chance():
    return random.Random(os.environ.get("SEED", "0"))


@pytest.fixture(params=["locked", PATRONI_5])
def release(request):
    return request.param


def some(chance, choices, most):
    """Return keys with values; a key may come twice."""
    keys = chance.choices([*choices], k=chance.randint(0, most))
    return [(key, chance.choice(choices[key])) for key in keys]


def random_text(chance):
    endpoints = chance.choice(["hosts", "host"])
    section = [(endpoints, chance.choice(ETCD3[endpoints])), ("cert", "/cert")]
    text = BASE + "".join(f"{key}: {value}\n" for key, value in some(chance, TOP, 3)) + "etcd3: #\n"
    for key, value in section + some(chance, ETCD3, 6):
        text += f"  {key}: {value}{'' if '|' in value else ' #'}\n"
    text = re.sub("#\n", lambda at: f"# note {at.start()}\n", text)
    return chance.choice(["", "---\n", "\ufeff"]) + text.replace(
        "\n", chance.choice(["\n", "\r\n"])
    )


def patronis(cases, release):
    argv = [sys.executable, "-P", Path(__file__).with_name("patroni_loader.py")]
    other = [] if release == "locked" else [other_patroni(release)]
    environment = {
        "PYTHONPATH": os.pathsep.join(map(str, [*other, locked_patroni()])),
        "PYTHONUTF8": "1",
    }
    output = subprocess.check_output(
        argv, input=json.dumps(cases, default=str), env=environment, text=True
    )
    return [*map(json.loads, output.splitlines())]


def read(path, environment):
    unit = Unit("patroni.service", 0, "", [], environment, "/")
    return configuration.read(Installation("patroni", accounts.own(), unit, config=path))


def ours(path, environment, release):
    found = read(path, environment)
    reading = {key: getattr(found, key) for key in ("dcs", "name", "keys", "uses_proxies")}
    login = found.access.login if reads_any_login_variable(release) else found.older_login
    return reading | {
        "urls": [*found.access.urls],
        "paths": [*found.access.paths],
        "login": [*login],
    }


def test_files_directories_and_variables_are_read_alike(chance, release, tmp_path):
    cases = []
    for number in range(CASES):
        (folder := tmp_path / str(number)).mkdir()
        for name in ("b.yml", *chance.sample(["Z.yaml", ".a.yml", "b-c.yml", "z.YML", "z.yml"], 1)):
            (folder / name).write_bytes(random_text(chance).encode())
        variables = {f"PATRONI_{key}": value for key, value in some(chance, VARIABLES, 3)}
        variables["PATRONI_CONFIGURATION"] = random_text(chance)
        cases.append((folder / chance.choice(["", "", "b.yml", "b.yml", "missing"]), variables))
    readings = patronis(cases, release)
    assert sum("urls" in each for each in readings) > CASES / 2, readings
    for case, reading in zip(cases, readings, strict=True):
        if "error" not in reading:
            found = ours(*case, reading.pop("release", ""))
            assert {key: found[key] for key in reading} == reading, case
        else:
            found = read(*case)
            is_reported = found.conflict or patroni_defects.describe_first(found, "/pg/")
            assert is_reported or found.dcs != "etcd3", (reading, found.values)


def test_the_citus_group_is_that_of_patroni_5_unless_a_defect_is_reported(tmp_path):
    cases = []
    for own in ("{}", "{group: 1}", "{group: 1, database: d}", "{group: 1, database: ~}"):
        for value in DATABASES:
            in_file = f"citus:\n  <<: {own}\n  databases:\n    {value}\n"
            variables = {"PATRONI_CITUS_DATABASES": value}
            for text, environment in ((in_file, {}), (f"citus: {own}\n", variables)):
                if "broken" not in text:
                    file = tmp_path / f"{len(cases)}.yml"
                    file.write_text(f"{BASE}{text}etcd3: {{host: h.test}}\n")
                    cases.append((file, environment))
    readings = patronis(cases, PATRONI_5)
    assert {each["keys"] for each in readings} == {"/service/main/", "/service/main/1/"}
    for case, reading, older in zip(cases, readings, patronis(cases, "locked"), strict=True):
        found = read(*case)
        is_reported = bool(patroni_defects.describe_first(found, "/service/"))
        assert found.keys == (older if is_reported else reading)["keys"], found.values
        assert is_reported == (found.keys != reading["keys"]), found.values


def test_names_are_reported_exactly_if_patroni_cannot_start_with_them(release, tmp_path):
    cases = []
    for key in ("scope", "namespace", "name"):
        for value in ("text", "15", "1.5", "on", "2020-01-01", "[a]", "'15'", "", *EMPTY):
            for indent in ("", "  "):
                others = "".join(f"{each}: a\n" for each in {"scope", "name"} - {key})
                text = f"{others}postgresql: {{}}\netcd3:\n  host: h.test\n{indent}{key}: {value}\n"
                (file := tmp_path / f"{len(cases)}.yml").write_text(text)
                cases.append((file, {}))
    for case, reading in zip(cases, patronis(cases, release), strict=True):
        found = read(*case)
        assert bool(patroni_defects.describe_first(found, "/pg/")) == ("error" in reading), (
            found.texts
        )


def test_patroni_finds_the_delivered_settings_in_an_edited_file(chance, release, tmp_path):
    files = [tmp_path / f"{number}.yml" for number in range(CASES // 3)]
    for file in files:
        before = random_text(chance)
        after = texts.with_settings(texts.PATRONI_FILE, before, DELIVERED, repr(before))
        assert {*re.findall(r"# note \d+", after)} == {*re.findall(r"# note \d+", before)}
        file.write_bytes(after.encode())
    for file, reading in zip(files, patronis([(file, {}) for file in files], release), strict=True):
        if reading.get("dcs") not in {"consul", "etcd"}:
            found = [reading.get(key) for key in ("urls", "paths", "login")]
            assert found == [["https://m.test:1"], ["/a", "/b", "/c"], ["u", "p"]], (file, reading)
