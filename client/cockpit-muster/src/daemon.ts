/** Talks to musterd: questions, changes, and the stream of its events. */

import {
  type Event,
  type Operation,
  type Plan,
  type Preflight,
  type Problem,
  type Status,
  decode,
  decodeStatus,
  printable,
} from "./documents";
import { complaintOf } from "./words";

const _ = cockpit.gettext;
const STATUS_SOCKET = "/run/muster/status.sock";
const ADMIN_SOCKET = "/run/muster/admin.sock";
const STATUS_FILE = "/run/musterd/status.json";
const KEPT = 2000; // events, as many as musterd keeps
const RETRY = 1000; // ms until the next attempt to reach musterd
const LONGEST_RETRY = 8000; // ms
const SILENCE = 2000; // ms without musterd's sign of life, of which it sends two a second
const SETTLE = 100; // ms: events that come together cause one question
const UNSAID = 15_000; // ms between questions for what no event tells, such as the last hello
const DENIED = new Set(["access-denied", "not-authorized", "authentication-failed"]);

/** Why something was not done: in musterd's own words if it answered. */
export class Refusal extends Error {
  constructor(
    readonly what: string,
    readonly why = "",
    readonly remedy = "",
    readonly denied = false,
  ) {
    super(what);
  }

  static of(error: unknown): Refusal {
    return error instanceof Refusal ? error : new Refusal(String(error));
  }
}

function refusalOf(error: CockpitError, data?: string): Refusal {
  const { title, detail, remedy } = (decode(data ?? "") ?? {}) as Partial<Problem>;
  const denied = DENIED.has(error.problem ?? "");
  return new Refusal(title || detail || cockpit.message(error), title && detail, remedy, denied);
}

/** Asks musterd once; a change is asked for as root. */
function ask(method: "GET" | "POST", path: string, params: Record<string, string> = {}) {
  const changes = method === "POST" || path.startsWith("/v1/operations/");
  const http = changes
    ? cockpit.http({ unix: ADMIN_SOCKET, superuser: "require" })
    : cockpit.http({ unix: STATUS_SOCKET, superuser: "try" });
  return new Promise<string>((resolve, reject) => {
    const body = method === "POST" ? "{}" : "";
    http
      .request({ method, path, params, body })
      .then(resolve, (error, data) => reject(refusalOf(error, data)));
  }).finally(() => http.close());
}

export const plan = async () => decode(await ask("GET", "/v1/plan")) as Plan;
export const preflight = async () => decode(await ask("GET", "/v1/preflight")) as Preflight;

/** What the page knows; `trouble` says why there is nothing new. */
export interface Known {
  status: Status | undefined;
  events: readonly Event[];
  trouble: Refusal | undefined;
}

/** Follows musterd through its restarts, and tells `show` what is known. */
export class Follower {
  #known: Known = { status: undefined, events: [], trouble: undefined };
  #seen = new Set<string>();
  #rest = "";
  #awaySince = 0;
  #settling: ReturnType<typeof setTimeout> | undefined;
  #waiting: (() => void)[] = [];
  readonly #show: (known: Known) => void;

  constructor(show: (known: Known) => void) {
    this.#show = show;
  }

  start(): void {
    this.#tell({});
    this.#listen();
    void this.refresh();
    setInterval(() => document.hidden || this.#refreshSoon(), UNSAID);
    document.addEventListener("visibilitychange", () => document.hidden || this.#refreshSoon());
  }

  /** Asks for the status; without an answer, the last one that musterd wrote remains. */
  async refresh(): Promise<void> {
    try {
      const status = decodeStatus(await ask("GET", "/v1/status"));
      this.#tell({ status: status ?? this.#known.status, trouble: undefined });
    } catch (error) {
      await this.#miss(error as Refusal);
    }
  }

  /** Says that there is nothing new; the last status remains. */
  async #miss(trouble: Refusal): Promise<void> {
    this.#tell({ status: this.#known.status ?? (await lastStatus()), trouble });
  }

  /** Asks for a change, and tells `progress` each new sentence until it has ended. */
  async change(
    path: string,
    params: Record<string, string>,
    progress: (sentence: string) => void,
  ): Promise<void> {
    let operation = decode(await ask("POST", path, params)) as Operation;
    let told = "";
    const tell = () => {
      if (operation.detail !== told) {
        progress(operation.detail);
        told = operation.detail;
      }
    };
    while (operation.state === "running") {
      tell();
      await this.#news();
      operation = decode(
        await ask("GET", `/v1/operations/${encodeURIComponent(operation.id)}`),
      ) as Operation;
    }
    if (operation.state !== "done") {
      throw new Refusal(operation.detail);
    }
    tell();
  }

  /** Waits for the next event; not every step of a change causes one, so for a second at most. */
  #news(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, 1000);
      this.#waiting.push(() => {
        clearTimeout(timer);
        resolve();
      });
    });
  }

  #tell(news: Partial<Known>): void {
    this.#known = { ...this.#known, ...news };
    this.#show(this.#known);
  }

  #refreshSoon(): void {
    this.#settling ??= setTimeout(() => {
      this.#settling = undefined;
      void this.refresh();
    }, SETTLE);
  }

  /**
   * Follows the events until musterd is gone, then begins again.
   *
   * Cockpit's bridge says nothing when a connection breaks off in the middle of an answer, and
   * systemd accepts connections while musterd is down: so silence counts, too.
   */
  #listen(): void {
    const http = cockpit.http({ unix: STATUS_SOCKET, superuser: "try" });
    const params = { follow: "1", beat: "1" };
    let silence: ReturnType<typeof setTimeout> | undefined;
    let answered = false;
    this.#rest = "";
    const again = () => {
      clearTimeout(silence);
      http.close();
      this.#refreshSoon();
      this.#awaySince ||= Date.now();
      const tenth = (Date.now() - this.#awaySince) / 10;
      setTimeout(() => this.#listen(), Math.min(Math.max(tenth, RETRY), LONGEST_RETRY));
    };
    const expectMore = () => {
      clearTimeout(silence);
      silence = setTimeout(() => {
        void this.#miss(new Refusal(_("musterd does not answer")));
        if (answered) http.close("timeout"); // a first answer comes as soon as musterd is back
      }, SILENCE);
    };
    expectMore();
    http
      .request({ method: "GET", path: "/v1/events", params, body: "" })
      .stream((data) => {
        if (!answered) this.#refreshSoon();
        answered = true;
        this.#awaySince = 0;
        expectMore();
        this.#take(data);
      })
      .then(again, again);
  }

  #take(data: string): void {
    const lines = (this.#rest + data).split("\n");
    this.#rest = lines.pop() ?? "";
    // Each connection begins with the events that musterd has kept.
    const fresh = lines
      .filter((line) => line && !this.#seen.has(line) && this.#seen.add(line))
      .map((line) => decode(line) as Event | undefined)
      .filter((event) => event !== undefined)
      .map((event) => ({ ...event, fields: event.fields ?? {} }));
    this.#seen = new Set([...this.#seen].slice(-2 * KEPT));
    if (fresh.length) {
      this.#tell({ events: [...this.#known.events, ...fresh].slice(-KEPT) });
      this.#waiting.splice(0).forEach((wake) => wake());
      this.#refreshSoon();
    }
  }
}

/** Reads the file with the last status, for when musterd is down. */
function lastStatus(): Promise<Status | undefined> {
  return new Promise((resolve) => {
    // musterd owns the folder: root follows no link there, waits for no FIFO, and reads 8 MiB at most.
    const words = ["dd", `if=${STATUS_FILE}`, "iflag=nofollow,nonblock", "bs=1M", "count=8"];
    cockpit.spawn(words, { superuser: "try", err: "message" }).then(
      (text) => resolve(decodeStatus(text)),
      () => resolve(undefined),
    );
  });
}

/**
 * Runs `muster`, as root if this user may; "require": otherwise not at all.
 *
 * Returns what it prints, or gives it to `progress` while it runs. Its journal is the longest memory
 * that a node has, and root must begin some changes itself (contributing/adr/0025).
 */
export function muster(
  words: string[],
  superuser: "try" | "require",
  progress?: (text: string) => void,
): Promise<string> {
  return new Promise((resolve, reject) => {
    const process = cockpit.spawn(["muster", ...words], { superuser, err: "message" });
    (progress ? process.stream(progress) : process).then(resolve, (error) => {
      const { what, why, next } = complaintOf(printable(error.message));
      const ended = error.problem ? cockpit.message(error) : what;
      reject(new Refusal(ended || _("The action failed"), why, next));
    });
  });
}
