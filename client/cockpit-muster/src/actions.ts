/** What an administrator can have done: each says what will happen, and how it is typed. */

import { type Follower, muster } from "./daemon";
import type { Plan } from "./documents";
import { effects } from "./effects";

const _ = cockpit.gettext;
const format = cockpit.format;

export interface Action {
  label: string; // in menus
  title: string; // a question
  explains: string[]; // what will happen
  typed: string; // the same on the command line; "" if it has no fixed words
  danger?: boolean;
  choose?: { label: string; values: string[] };
  run(progress: (text: string) => void, choice: string): Promise<unknown>;
}

/** An action that root begins with `muster`, because musterd may not (contributing/adr/0025). */
function typed(
  verb: string,
  names: string[],
  options: string[],
  rest: Omit<Action, "typed" | "run">,
): Action {
  // Names come from musterd and may look like options, so they stand behind `--`.
  const words = [verb, ...options, ...(names.length ? ["--", ...names] : [])];
  const shown = ["sudo muster", verb, ...names, ...options].join(" ");
  return { ...rest, typed: shown, run: (show) => muster(words, "require", show) };
}

export function standby(node: string): Action {
  return typed("standby", [node], ["--wait"], {
    label: _("Put on standby"),
    title: format(_("Put $0 on standby?"), node),
    explains: [
      _("Its resources move to other members. It stays in the cluster, and runs nothing."),
    ],
  });
}

export function unstandby(node: string): Action {
  return typed("unstandby", [node], ["--wait"], {
    label: _("End standby"),
    title: format(_("Let $0 run resources again?"), node),
    explains: [_("Pacemaker may move resources back to it.")],
  });
}

export function reboot(node: string): Action {
  return typed("reboot", [node], ["--wait"], {
    label: _("Reboot"),
    title: format(_("Reboot $0?"), node),
    explains: [
      _("Its resources move to other members first. It can run resources again after the reboot."),
      _("If you are logged in to this node, the page is unavailable while it boots."),
    ],
  });
}

export function rebootAll(): Action {
  return typed("reboot", [], ["--all", "--wait"], {
    label: _("Reboot all nodes"),
    title: _("Reboot all nodes, one after another?"),
    explains: [
      _("Resources leave a node before it reboots. The next one follows when it is back."),
      _("To patch the nodes as well, run `sudo muster reboot --all --run PROGRAM` instead."),
    ],
  });
}

export function leave(node: string): Action {
  return typed("leave", [node], ["--wait"], {
    label: _("Remove from the cluster"),
    title: format(_("Remove $0 from the cluster?"), node),
    explains: [
      _("Its resources move to other members, then it leaves. Its instance keeps running."),
      _("To add it again, run `sudo muster join` on it."),
    ],
    danger: true,
  });
}

export function maintenance(on: boolean): Action {
  return typed("maintenance", [on ? "on" : "off"], ["--wait"], {
    label: on ? _("Begin maintenance") : _("End maintenance"),
    title: on ? _("Begin maintenance of the cluster?") : _("End maintenance of the cluster?"),
    explains: on
      ? [
          _("Resources keep running, and Pacemaker does not start, stop or move them."),
          _("The resources of a node that fails stay down until maintenance ends."),
        ]
      : [_("Pacemaker monitors the resources again, and restarts failed ones.")],
    danger: on,
  });
}

/** Notes that the fences up to now are known. */
export function acknowledge(): Action {
  return typed("history", [], ["--acknowledge"], {
    label: _("Acknowledge"),
    title: _("Acknowledge these fences?"),
    explains: [_("The status no longer names them. They stay in the history.")],
  });
}

/** Moves a resource or a group; the choice is where to. */
export function move(resource: string, nodes: string[]): Action {
  const anywhere = _("where Pacemaker chooses");
  return {
    label: _("Move"),
    title: format(_("Move $0?"), resource),
    explains: [
      _("It stops on its node and starts on the other. Clients are interrupted for a moment."),
    ],
    typed: `sudo muster move ${resource}`,
    choose: { label: _("Move it to"), values: [anywhere, ...nodes] },
    run: (show, choice) =>
      muster(
        ["move", "--", resource, ...(nodes.includes(choice) ? [choice] : [])],
        "require",
        show,
      ),
  };
}

/** Fences one member, or with "" each in turn. */
export function fenceTest(follower: Follower, node: string): Action {
  return {
    label: _("Test fencing"),
    title: node
      ? format(_("Fence $0 as a test?"), node)
      : _("Fence every node as a test, one by one?"),
    explains: [
      _("Pacemaker force-stops the instance and starts it again, as if the node had failed."),
      _("Its resources move to other members. The test passes when the node has booted again."),
    ],
    typed: `sudo muster fence-test ${node || "--all"}`,
    danger: true,
    run: (show) => {
      const path = node ? `/v1/fence-test/${encodeURIComponent(node)}` : "/v1/fence-test";
      return follower.change(path, {}, (line) => show(`${line}\n`));
    },
  };
}

/** Runs exactly the plan that is shown; musterd refuses if the cluster has changed since. */
export function apply(follower: Follower, plan: Plan): Action {
  const restart = plan.commands.some((each) => each.restart);
  return {
    label: _("Apply"),
    title: _("Apply this plan?"),
    explains: [
      ...(restart ? [_("This stops the whole cluster, changes it, and starts it again.")] : []),
      _("These commands run, and nothing else:"),
      ...plan.commands.map((each) => `\`${each.command}\``),
      ...effects(plan),
    ],
    typed: `sudo muster apply ${restart ? "--allow-restart " : ""}${plan.plan}`,
    danger: restart,
    run: (show) => {
      const params = { plan: plan.plan, restart: restart ? "1" : "0" };
      return follower.change("/v1/apply", params, (line) => show(`${line}\n`));
    },
  };
}
