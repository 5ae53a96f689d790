/** Small decisions about what to show, without a browser: tests/words.test.ts tries them. */

import type { NodeStatus, ReplicaStatus, ResourceStatus, Status } from "./documents";

export type Mood = "good" | "bad" | "odd" | "busy" | "plain";

const UNITS: [number, string][] = [
  [86_400, "d"],
  [3_600, "h"],
  [60, "min"],
  [1, "s"],
];

/** Returns a length of time in its largest unit: 4 and "min". */
export function largestUnit(seconds: number): [number, string] {
  const [size, unit] = UNITS.find(([each]) => seconds >= each) ?? [1, "s"];
  return [Math.floor(Math.max(seconds, 0) / size), unit];
}

/** Returns the seconds from an RFC 3339 time to `now` (milliseconds); undefined for no time. */
export function age(stamp: string, now: number): number | undefined {
  const moment = Date.parse(stamp);
  return Number.isNaN(moment) ? undefined : Math.max((now - moment) / 1000, 0);
}

/** Returns a node's state: online or offline once its cluster is formed, its phase before. */
export function stateOf(node: NodeStatus, clusterPhase: string): { word: string; mood: Mood } {
  const { phase, online } = node;
  if (online) {
    if (node.standby) return { word: "standby", mood: "odd" };
    if (node.maintenance) return { word: "maintenance", mood: "odd" };
    const settled = phase === "formed" || phase === "";
    return { word: settled ? "online" : phase, mood: settled ? "good" : "busy" };
  }
  if (node.state === "unclean") return { word: "unclean", mood: "bad" };
  if (phase === "formed" || (clusterPhase === "formed" && phase === "founding")) {
    return { word: "offline", mood: "bad" };
  }
  return { word: phase || "no answer yet", mood: phase ? moodOf(phase) : "plain" };
}

/** Returns a resource's state, or its role in a promotable clone; then who keeps it from Pacemaker. */
export function statesOf(resource: ResourceStatus): { word: string; mood: Mood }[] {
  const { state, role, disabled, managed } = resource;
  const moods: Record<string, Mood> = { Started: "good", Failed: "bad" };
  const odd = [disabled && "disabled", managed === false && "unmanaged"].filter((word) => !!word);
  const main: { word: string; mood: Mood }[] = resource.lost_on
    ? [
        { word: state === "Failed" ? state : "unknown", mood: "bad" },
        { word: "node lost", mood: "bad" },
      ]
    : [{ word: (state === "Started" && role) || state || "–", mood: moods[state] ?? "odd" }];
  return [
    ...main,
    ...odd.map((word) => ({ word: word as string, mood: "odd" as const })),
    ...(resource.health ? [{ word: "checked", mood: "plain" as const }] : []),
  ];
}

const REPLICA_MOODS = new Map<string, Mood>([
  ["promoted", "good"],
  ["ready", "good"],
  ["copying", "busy"],
  ["excluded", "plain"],
  ["behind", "bad"],
  ["waiting", "bad"],
]);

/** Returns a replica's state. One that is settling is no cause for alarm yet. */
export function statesOfReplica(replica: ReplicaStatus): { word: string; mood: Mood }[] {
  const { state, settling } = replica;
  if (settling && state !== "copying") {
    return [
      { word: state, mood: "odd" },
      { word: "settling", mood: "busy" },
    ];
  }
  return [{ word: state, mood: REPLICA_MOODS.get(state) ?? "odd" }];
}

/** Returns how a phase is to be taken. */
export function moodOf(phase: string): Mood {
  const moods: Record<string, Mood> = { formed: "good", failed: "bad", waiting: "odd" };
  return moods[phase] ?? "busy";
}

/** Whether a node runs resources for the cluster without being a member (Pacemaker Remote). */
export const isRemote = (node: NodeStatus): boolean => node.role === "remote";

/** Returns the nodes that are members: the fencing map lists them, once there is one. */
export function membersOf(status: Status): NodeStatus[] {
  const ids = new Set(Object.values(status.fencing.map));
  const known = ids.size ? status.nodes.filter((node) => ids.has(node.instance_id)) : status.nodes;
  return known.filter((node) => !isRemote(node));
}

/** Returns resources by their group, in their order; those without one are below "". */
export function grouped(resources: readonly ResourceStatus[]): [string, ResourceStatus[]][] {
  const groups = new Map<string, ResourceStatus[]>();
  for (const each of resources) {
    groups.set(each.group, [...(groups.get(each.group) ?? []), each]);
  }
  return [...groups];
}

/** Returns a sentence in pieces; what stood between backticks is a command. */
export function pieces(sentence: string): { text: string; command: boolean }[] {
  return sentence
    .split("`")
    .map((text, index, all) => ({ text, command: index % 2 === 1 && index < all.length - 1 }))
    .filter((piece) => piece.text);
}

/** Returns what `muster` says when it fails, in its parts (client/muster/errors.py). */
export function complaintOf(text: string): { what: string; why: string; next: string } {
  const [, what = "", why = "", next = ""] =
    /^(?:muster: )?(.*?)(?:\n {2}why: +(.*?))?(?:\n {2}next: +(.*?))?$/s.exec(text.trim()) ?? [];
  return { what, why, next };
}
