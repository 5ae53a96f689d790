/** What musterd answers: the fields of common/muster_api/models.py (a test compares them). */

export interface SelfStatus {
  instance_id: string;
  name: string;
  address: string;
  zone: string;
  conductor: boolean;
  alerts: boolean;
}

export interface ClusterStatus {
  name: string;
  uuid: string;
  size: number;
  quorate: boolean;
  dc: string;
  spec_digest: string;
}

export interface NodeStatus {
  instance_id: string;
  name: string;
  address: string;
  zone: string;
  phase: string;
  online: boolean;
  last_heard: string;
  reason: string;
  code: string;
  state: string;
  standby: boolean;
  maintenance: boolean;
  tokens: string[];
  role: string;
  armed: boolean;
}

export interface ProofStatus {
  node: string;
  how: string;
  at: string;
}

export interface RuleStatus {
  name: string;
  value: string;
  why: string;
}

export interface FencingStatus {
  device: string;
  agent: string;
  map: Record<string, string>;
  proved: ProofStatus[];
  rules: RuleStatus[];
  fallback: string;
}

export interface AddressStatus {
  private_ip: string;
  node: string;
  agrees: boolean;
  views: Record<string, string>;
  elastic_ip: string;
}

export interface NameStatus {
  name: string;
  node: string;
  agrees: boolean;
  views: Record<string, string>;
}

export interface BalancerStatus {
  port: number;
  target_group: string;
  node: string;
  agrees: boolean;
  views: Record<string, string>;
  targets: Record<string, string>;
  dns_name: string;
  settling: boolean;
}

export interface ResourceStatus {
  id: string;
  agent: string;
  group: string;
  state: string;
  node: string;
  role: string;
  managed: boolean;
  disabled: boolean;
  health: string;
  lost_on: string;
}

export interface ReplicaStatus {
  resource: string;
  node: string;
  state: string;
  data: string;
  can_take_over: string;
  settling: boolean;
  score: string;
  bans: string[];
  note: string;
}

export interface HeldStatus {
  kind: string;
  name: string;
  since: string;
  user: string;
  node: string;
}

export interface FindingStatus {
  severity: string;
  what: string;
  cure: string;
  code: string;
}

export interface ActivityStatus {
  kind: string;
  node: string;
  what: string;
}

export interface RestorePointStatus {
  store: string;
  id: string;
  time: string;
  overdue: boolean;
}

export interface Status {
  phase: string;
  reason: string;
  since: string;
  next: string;
  self: SelfStatus;
  cluster: ClusterStatus;
  nodes: NodeStatus[];
  fencing: FencingStatus;
  addresses: AddressStatus[];
  names: NameStatus[];
  balancers: BalancerStatus[];
  resources: ResourceStatus[];
  held: HeldStatus[];
  findings: FindingStatus[];
  unseen: FindingStatus[];
  written: string;
  schema: number;
  code: string;
  replicas: ReplicaStatus[];
  activities: ActivityStatus[];
  restore_points: RestorePointStatus[];
}

export interface CheckStatus {
  check: string;
  outcome: string;
  what: string;
  cure: string;
  code: string;
}

export interface ZoneGap {
  need: string;
  outcome: string;
  code: string;
  what: string;
  fix: string;
}

export interface ZoneVerdict {
  zone: string;
  survives: string;
  gaps: ZoneGap[];
}

export interface HostVerdict {
  fails_over: string;
  code: string;
  what: string;
  fix: string;
}

export interface Preflight {
  checks: CheckStatus[];
  seconds: number;
  zones: ZoneVerdict[];
  schema: number;
  failed_host: HostVerdict;
}

export interface PlanCommand {
  command: string;
  why: string;
  restart: boolean;
}

export interface PlanDifference {
  what: string;
  live: string;
  wanted: string;
  drift: boolean;
  cure: string;
  kind: string;
  id: string;
  option: string;
}

export interface PlanAction {
  action: string;
  resource: string;
  node: string;
  to: string;
  why: string;
}

export interface Plan {
  plan: string;
  commands: PlanCommand[];
  differences: PlanDifference[];
  schema: number;
  effects: PlanAction[];
  effects_unknown: string;
  unapplied: string[];
}

export interface Event {
  at: string;
  kind: string;
  message: string;
  phase: string;
  seconds: number;
  fields: Record<string, string>;
}

export interface Problem {
  type: string;
  title: string;
  status: number;
  detail: string;
  kind: string;
  remedy: string;
  code: string;
}

export interface Operation {
  id: string;
  verb: string;
  state: string;
  asked_by: string;
  at: string;
  detail: string;
  member: string;
  code: string;
}

/** One of every document, empty: what a daemon of another version does not send stays so. */
const EMPTY = {
  self: { instance_id: "", name: "", address: "", zone: "", conductor: false, alerts: false },
  cluster: { name: "", uuid: "", size: 0, quorate: false, dc: "", spec_digest: "" },
  fencing: { device: "", agent: "", map: {}, proved: [], rules: [], fallback: "none" },
};

/** Control characters, and those that reverse or hide text (Unicode's Cc, Cf, and separators). */
const UNPRINTABLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}]/gu;

/** Returns a text as it can be shown; other nodes, agents and authors of specs write much of it. */
export function printable(text: string): string {
  return text.replace(UNPRINTABLE, (letter) => (letter === "\n" ? "\n" : "\uFFFD"));
}

/** Returns the value of a JSON text, every string in it printable; undefined if it is no JSON. */
export function decode(text: string): unknown {
  try {
    return JSON.parse(text, (_key, value: unknown) =>
      typeof value === "string" ? printable(value) : value,
    );
  } catch {
    return undefined;
  }
}

/** Returns a status with every part in place, undefined if the text has none. */
export function decodeStatus(text: string): Status | undefined {
  const found = decode(text) as Partial<Status> | undefined;
  if (typeof found !== "object" || found === null || typeof found.phase !== "string") {
    return undefined;
  }
  const lists = {
    nodes: [],
    addresses: [],
    names: [],
    balancers: [],
    resources: [],
    replicas: [],
    activities: [],
    restore_points: [],
    held: [],
    findings: [],
    unseen: [],
  };
  return {
    ...{ reason: "", since: "", next: "", written: "", schema: 1, code: "" },
    ...lists,
    ...(found as { phase: string }),
    self: { ...EMPTY.self, ...found.self },
    cluster: { ...EMPTY.cluster, ...found.cluster },
    fencing: { ...EMPTY.fencing, ...found.fencing },
  };
}
