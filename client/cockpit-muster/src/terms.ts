/** Words of musterd that people read, in their language; an unknown one stays as it is. */

import { largestUnit } from "./words";

const _ = cockpit.gettext;

const UNITS: Record<string, string> = { s: _("s"), min: _("min"), h: _("h"), d: _("d") };

const TERMS: Record<string, string> = {
  online: _("online"),
  offline: _("offline"),
  standby: _("standby"),
  "no answer yet": _("no answer yet"),
  starting: _("starting"),
  waiting: _("waiting"),
  electing: _("electing"),
  founding: _("founding"),
  joining: _("joining"),
  formed: _("formed"),
  leaving: _("leaving"),
  failed: _("failed"),
  Started: _("Started"),
  Stopped: _("Stopped"),
  Failed: _("Failed"),
  Pending: _("Pending"),
  Promoted: _("Promoted"),
  Unpromoted: _("Unpromoted"),
  "node lost": _("node lost"),
  disabled: _("disabled"),
  unmanaged: _("unmanaged"),
  checked: _("checked"),
  maintenance: _("maintenance"),
  unclean: _("lost, not fenced yet"),
  failover: _("failover"),
  fenced: _("fenced"),
  "fence-failed": _("not fenced"),
  lost: _("lost"),
  stopped: _("stopped"),
  moved: _("moved"),
  promoted: _("promoted"),
  ready: _("ready"),
  copying: _("copying"),
  behind: _("behind"),
  banned: _("banned"),
  excluded: _("excluded"),
  settling: _("settling"),
  unknown: _("unknown"),
  yes: _("yes"),
  no: _("no"),
  work: _("planned"),
  error: _("error"),
  warning: _("warning"),
  unproven: _("unproven"),
  ok: _("ok"),
  permissions: _("permissions and a dry run"),
  real: _("a real reboot"),
};

/** Steps that the root helper performs on a node (muster_common/model/steps.py). */
const STEPS: Record<string, string> = {
  prepare: _("prepare"),
  lay: _("write files"),
  start: _("start"),
  trust: _("connect pcs"),
  build: _("build configuration"),
  configure: _("load configuration"),
  "probe-fencing": _("check fencing"),
  offer: _("ask to join"),
  admit: _("add a node"),
  expel: _("remove a node"),
};

/** Returns an entry; a word from outside may be the name of something that every object has. */
const entry = (table: Record<string, string>, word: string) =>
  Object.hasOwn(table, word) ? table[word] : undefined;

export const term = (word: string): string => entry(TERMS, word) ?? word;

/** Returns a length of time in its largest unit: "4 min". */
export function span(seconds: number): string {
  const [count, unit] = largestUnit(seconds);
  return `${count} ${UNITS[unit] ?? unit}`;
}

/** Returns what a node does in a few words: a step, a phase, or the code of what it waits for. */
export const work = (label: string): string =>
  entry(STEPS, label) ?? entry(TERMS, label) ?? label.replaceAll("-", " ");
