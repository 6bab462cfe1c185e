"""The decisions of the Ansible roles that the lab tests do not reach."""

import subprocess
import unittest

from plugins.filter import cluster
from plugins.plugin_utils import firewalld, health, node, stops, turns

FILE = {"name": "shop", "nodes": ["a", "b"], "witnesses": ["w"], "repositories": {}}


def bare(name):
    return {"node": name, "facts": {"member": False, "answers": True, "node": name, "status": {}}}


def stopped(name):
    return {"node": name, "facts": {"member": True, "answers": False, "too_old": False, "node": "", "status": {}}}


def member(name, of="shop", uuid="1", leader="a", b="DEAD"):
    status = {"cluster": {"name": of, "uuid": uuid, "leader": leader}, "nodes": [{"name": "b", "state": b, "incarnation": 1}]}
    return {"node": name, "facts": {"member": True, "answers": True, "too_old": False, "node": name, "status": status}}


class Firewall(unittest.TestCase):
    def test_what_is_open_stays_as_it_is(self):
        listing = "public (active)\n  services: holdfast ssh\n  ports: 7000-7800/tcp\n  source-ports: 6201/tcp\n"
        wanted = {"6191/tcp", "6195/tcp", "7788/tcp", "7788/udp", "7799-7801/tcp", "6201/tcp"}
        self.assertEqual(firewalld.closed(wanted, listing), ["6201/tcp", "7788/udp", "7799-7801/tcp"])

    def test_zones(self):
        active = "public (default)\n  interfaces: eth0\nwork\n  interfaces: bond+\n  sources: 00:11:22:33:44:55 fd00::/64\n"
        zones = firewalld.Zones({"--get-default-zone": "public", "--get-active-zones": active}.get)
        self.assertEqual([zones.of("eth0", "10.0.0.1"), zones.of("eth0", "fd00::2"), zones.of("bond0"), zones.of("")],
                         ["public", "work", "work", "public"])


class Decisions(unittest.TestCase):
    def survey(self, *hosts):
        return cluster.survey({f"host{i}": seen for i, seen in enumerate(hosts)}, FILE, [])

    def test_refuses_beside_an_older_member(self):
        old = member("a")
        old["facts"]["too_old"] = True
        old["facts"]["status"]["nodes"][0]["version"] = "0.1.719"
        self.assertIn("older than 0.1.2934: b 0.1.719", self.survey(bare("b"), old)["error"])

    def test_founds_only_when_all_have_none(self):
        self.assertEqual(self.survey(bare("w"), bare("b"), bare("a")), {"ask": "host2", "found": True})
        self.assertEqual(self.survey(bare("b"), member("a")), {"ask": "host1", "found": False})
        for hosts, error in [
            ((bare("a"), bare("b")), "w may have one already"),
            ((bare("a"), bare("b"), member("w")), "no node in the play has a leader"),
            ((bare("a"), stopped("b"), bare("w")), "no node in the play has a leader"),
            ((member("a", leader=""), bare("b"), bare("w")), "no node in the play has a leader"),
            ((member("a"), member("b", of="mail")), "belongs to the cluster mail"),
            ((member("a"), member("b", uuid="2")), "several clusters"),
            ((member("a", b="NORMAL"), bare("b")), "another machine runs as the node b"),
            ((member("a", b="SILENT"), bare("b")), "may still run"),
            ((member("a"), bare("x")), "has no node x"),
            ((member("a"), bare("b"), bare("b")), "are both the node b"),
        ]:
            self.assertIn(error, self.survey(*hosts).get("error", ""))

    def test_forms_of_the_file(self):
        for file in [
            "name: shop\nnodes: [a, {name: b, witness: no}, {name: w, witness: Yes}]\n",
            "\ufeffname: shop\r\nnodes:\r\n- a\r\n- b\r\n- {name: w, witness: true}\r\nrepositories:\r\n",
            {"name": "shop", "nodes": ["a", "b", {"name": "w", "witness": True}], "repositories": None},
            '{\n\t"name": "shop",\n\t"nodes": ["a", "b", {"name": "w", "witness": true}]\n}',
        ]:
            self.assertEqual(cluster.outline(file), FILE)
        for file, error in [("cluster.yaml", "not its name"), ("", "empty"), ("name: shop", "list of nodes"), ("a: [s3cret\nb: c", "line 2")]:
            self.assertIn(error, cluster.outline(file)["error"])
            self.assertNotIn("s3cret", cluster.outline(file)["error"])

    def test_stops_need_permission(self):
        plan = {"stops": [{"group": "db", "sentence": "db stops"}, {"group": "web", "sentence": "web stops"}]}
        for may_stop, left in [(False, 2), ("no", 2), (None, 2), ("", 2), ([], 2), ("db", 1), (["web"], 1), ("db, web", 0), (True, 0), ("True", 0)]:
            self.assertEqual(len(stops.forbidden(plan, may_stop)), left, may_stop)
        self.assertTrue(stops.forbidden({"disruptive": ["db stops"]}, ["db"]))
        self.assertTrue(stops.forbidden({"steps": [{"op": "release", "group": "db", "node": "a"}]}, False))

    def test_only_the_very_device_is_formatted(self):
        volumes = [{"NAME": "a", "UUID": "", "DEVICE": "/dev/sda"}, {"NAME": "aa", "UUID": "", "DEVICE": "/dev/sdaa"},
                   {"NAME": "b", "UUID": "1", "DEVICE": "/dev/sdb"}]
        for named in ["/dev/sdaa", "/dev/sdb, /dev/sdaa", "/dev/sdb /dev/sdaa", '["/dev/sdaa"]', "[/dev/sdaa]", ["/dev/sdaa", "/dev/sdb"]]:
            self.assertEqual(cluster.to_format(volumes, named), ["aa"], named)
        for nothing in [None, "", [], False, True, "/dev/sd*"]:
            self.assertEqual(cluster.to_format(volumes, nothing), [], nothing)

    def test_only_the_very_group_gets_a_source(self):
        status = {"groups": [{"name": "db", "copies": {"new": True}}, {"name": "db2", "copies": {"new": True}}, {"name": "old", "copies": {}}]}
        for sources in ["db2=a,old=b", '{"db2": "a"}', {"db2": "a", "old": "b"}]:
            self.assertEqual(cluster.first_starts(status, sources), [["online", "resource_group", "db2", "NODE=a"]])

    def test_a_new_node_does_not_start_a_stopped_cluster(self):
        for state, started in [("NORMAL", ["a"]), ("OFFLINE", [])]:
            hosts = {"a": bare("a"), "b": member("b", b=state)}
            hosts["b"]["facts"]["notes"] = []
            self.assertEqual(cluster.to_start(hosts, FILE), started)
        self.assertEqual(cluster.to_start({"a": bare("a"), "b": bare("b")}, FILE), ["a", "b"])

    def test_members_are_upgraded_after_a_join(self):
        hosts = {"a": member("a"), "b": member("b")}
        for seen in hosts.values():
            seen["facts"]["notes"] = []
        self.assertEqual(cluster.upgrades(hosts, ["a", "b"], FILE), {"first": ["a", "b"], "last": []})
        self.assertEqual(cluster.upgrades(dict(hosts, b=bare("b")), ["a", "b"], FILE), {"first": ["b"], "last": ["a"]})

    def test_a_machine_that_the_cluster_needs_is_not_patched(self):
        def status(own, alive, *states):
            nodes = [{"name": name, "state": state} for name, state in zip("ab", states)] + [{"name": "w", "state": "OFFLINE", "witness": True}]
            return {"cluster": {"leader": "a", "local_node": own, "quorum": {"alive": alive, "voters": 3, "needed": 2}}, "nodes": nodes}

        self.assertEqual(health.indispensable(status("b", 3, "NORMAL", "OFFLINE")), [])
        for needed in [status("w", 2, "NORMAL", "DEAD"), status("b", 2, "NORMAL", "OFFLINE"), status("b", 3, "OFFLINE", "NORMAL"), None]:
            self.assertTrue(health.indispensable(needed), needed)

    def test_only_a_run_that_has_certainly_ended_is_replaced(self):
        ended = subprocess.Popen(["true"])
        ended.wait()
        alive = turns.Owner.this_run(turns.PATCH)
        gone = alive._replace(process=ended.pid)
        for owner, of, replaced in [
            (gone, "a", True),
            (gone, "b", False),
            (gone._replace(work=turns.UPGRADE), "b", True),
            (gone._replace(realm="elsewhere"), "a", False),
            (gone._replace(process=-ended.pid), "a", False),
            (alive, "a", False),
            ("root via a", "a", False),
        ]:
            status = {"cluster": {"local_node": "a", "turn": {"node": of, "owner": str(owner)}}}
            self.assertEqual(turns.inheritance(status), str(owner) if replaced else "", (owner, of))

    def test_only_a_run_that_was_never_seen_alive_is_replaced(self):
        def status(owner):
            return {"cluster": {"leader": "b", "local_node": "a", "turn": owner and {"node": "a", "owner": str(owner)}}}

        with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as process:
            other = turns.Owner.this_run(turns.PATCH)._replace(process=process.pid)
            waiting, later = turns.Turn(None, turns.PATCH), turns.Turn(None, turns.PATCH)
            self.assertTrue(waiting.others(status(other)))
        self.assertTrue(waiting.others(status(other)))
        for old in [None, "an earlier job"]:  # its daemon has not caught up with the log
            later.others(status(old))
        self.assertEqual(later.others(status(other)), [])

    def test_output_among_other_lines(self):
        self.assertEqual(node.documents('[motd]\n{\n "a": [\n1]\n}\nWARNING: x\n[]'), [{"a": [1]}, []])


unittest.main()
