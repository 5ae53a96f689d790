/// <reference types="node" />
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Event } from "../src/documents.ts";
import { drawn, foundingOf } from "../src/founding.ts";

const event = (seconds: number, kind: string, phase: string, fields = {}): Event => ({
  ...{ at: "2026-01-01T00:00:00Z", message: "" },
  ...{ seconds, kind, phase, fields },
});

const FOUNDING = [
  event(0, "phase", "waiting", { code: "phase-too-few" }),
  event(2, "step", "waiting", { step: "prepare" }),
  event(5, "action", "waiting", { action: "prepare", took: "3" }),
  event(6, "node", "waiting", { instance_id: "i-2", node: "db2", said: "founding", step: "lay" }),
  event(7, "phase", "founding", { step: "lay" }),
];
const FORMED = [
  event(9, "phase", "formed"),
  event(10, "node", "formed", { instance_id: "i-2", node: "db2", said: "formed" }),
];

test("each node has a lane of what it waited for and did", () => {
  const { lanes, formedAt } = foundingOf(FOUNDING);
  assert.deepEqual(
    lanes.map((lane) => [lane.name, lane.bars.map((bar) => [bar.label, bar.works, bar.end])]),
    [
      [
        "",
        [
          ["too-few", false, 2],
          ["prepare", true, 5],
          ["waiting", false, 7],
          ["lay", true, undefined],
        ],
      ],
      ["db2", [["lay", true, undefined]]],
    ],
  );
  assert.equal(formedAt, undefined);
});

test("the founding ends with the last node", () => {
  const { lanes, formedAt } = foundingOf([...FOUNDING, ...FORMED]);
  assert.equal(formedAt, 10);
  assert.deepEqual(
    drawn(lanes[1]!, 10).map(({ left, width }) => [left, width]),
    [[60, 40]],
  );
});

test("a restarted musterd tells of no founding", () => {
  const later = event(0.1, "phase", "formed");
  assert.deepEqual(foundingOf([...FOUNDING, ...FORMED, later]).lanes, []);
});
