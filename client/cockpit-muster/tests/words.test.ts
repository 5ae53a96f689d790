/// <reference types="node" />
import assert from "node:assert/strict";
import { test } from "node:test";
import { decode, decodeStatus, printable } from "../src/documents.ts";
import {
  age,
  complaintOf,
  grouped,
  largestUnit,
  pieces,
  stateOf,
  statesOf,
} from "../src/words.ts";

const node = (phase: string, online: boolean) => ({
  ...{
    instance_id: "i-1",
    name: "db1",
    address: "",
    zone: "",
    last_heard: "",
    reason: "",
    code: "",
    state: "",
    standby: false,
    maintenance: false,
    tokens: [],
    role: "",
    armed: false,
  },
  phase,
  online,
});

test("a node that its formed cluster misses is offline", () => {
  assert.deepEqual(stateOf(node("formed", false), "formed"), { word: "offline", mood: "bad" });
  assert.deepEqual(stateOf(node("founding", false), "founding"), {
    word: "founding",
    mood: "busy",
  });
  assert.equal(stateOf(node("", false), "waiting").word, "no answer yet");
  assert.equal(stateOf(node("", true), "formed").word, "online");
  assert.equal(stateOf({ ...node("formed", true), standby: true }, "formed").word, "standby");
  assert.equal(stateOf({ ...node("formed", false), state: "unclean" }, "formed").word, "unclean");
});

test("terminal escapes and letters that turn text around are replaced", () => {
  assert.equal(printable("a\x1b[31m\u202eb\nc"), "a\uFFFD[31m\uFFFDb\nc");
  assert.deepEqual(decode('{"a": ["\\u001b"]}'), { a: ["\uFFFD"] });
  assert.equal(decode("<html>"), undefined);
});

test("a status of another version has every part", () => {
  assert.equal(decodeStatus("[]"), undefined);
  const status = decodeStatus('{"phase": "formed", "cluster": {"name": "web"}, "new": 1}');
  assert.equal(status?.cluster.name, "web");
  assert.deepEqual(status?.fencing.map, {});
  assert.deepEqual(status?.nodes, []);
});

test("commands are what stands between backticks", () => {
  assert.deepEqual(pieces("type `muster join`"), [
    { text: "type ", command: false },
    { text: "muster join", command: true },
  ]);
  assert.deepEqual(pieces("one ` alone"), [
    { text: "one ", command: false },
    { text: " alone", command: false },
  ]);
});

test("times are in their largest unit", () => {
  assert.deepEqual(largestUnit(59), [59, "s"]);
  assert.deepEqual(largestUnit(7300), [2, "h"]);
  assert.equal(age("2026-01-01T00:00:00Z", Date.parse("2026-01-01T00:01:00Z")), 60);
  assert.equal(age("", 0), undefined);
});

test("a complaint of the command line has its parts", () => {
  const whole = "muster: cannot move vip\n  why:  db3 is offline\n  next: muster status\n";
  const parts = { what: "cannot move vip", why: "db3 is offline", next: "muster status" };
  assert.deepEqual(complaintOf(whole), parts);
  assert.deepEqual(complaintOf("it did not boot"), { what: "it did not boot", why: "", next: "" });
  const twoLines = "muster: failed\n  why:  one\ntwo";
  assert.deepEqual(complaintOf(twoLines), { what: "failed", why: "one\ntwo", next: "" });
});

test("a resource shows its role, and who keeps it from Pacemaker", () => {
  const one = { id: "db", agent: "", group: "", state: "Started", node: "", role: "Promoted" };
  const words = (managed: boolean, disabled: boolean, health = "") =>
    statesOf({ ...one, managed, disabled, health, lost_on: "" }).map((state) => state.word);
  assert.deepEqual(words(true, false, "http"), ["Promoted", "checked"]);
  assert.deepEqual(words(true, false), ["Promoted"]);
  assert.deepEqual(words(false, true), ["Promoted", "disabled", "unmanaged"]);
});

test("a resource on a lost node is not shown as running", () => {
  const rest = { id: "db", agent: "", group: "", managed: true, disabled: false, health: "" };
  const lost = { ...rest, state: "Pending", node: "", role: "Unknown", lost_on: "db1" };
  assert.deepEqual(statesOf(lost), [
    { word: "unknown", mood: "bad" },
    { word: "node lost", mood: "bad" },
  ]);
});

test("resources stay in the order of their groups", () => {
  const rest = { agent: "", state: "", node: "", role: "", managed: true, disabled: false };
  const resource = (id: string, group: string) => ({ id, group, health: "", lost_on: "", ...rest });
  const found = grouped([resource("a", ""), resource("b", "g"), resource("c", "g")]);
  assert.deepEqual(
    found.map(([group, all]) => [group, all.map((each) => each.id)]),
    [
      ["", ["a"]],
      ["g", ["b", "c"]],
    ],
  );
});
