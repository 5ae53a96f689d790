/** What Pacemaker would do after a plan is applied, as sentences. */

import type { Plan, PlanAction } from "./documents";

const _ = cockpit.gettext;

const SENTENCES: Record<string, string> = {
  start: _("$0 starts on $1."),
  stop: _("$0 stops on $1."),
  restart: _("$0 restarts on $1."),
  reload: _("$0 reloads on $1."),
  move: _("$0 moves from $1 to $2."),
  migrate: _("$0 moves from $1 to $2."),
  promote: _("$0 is promoted on $1."),
  demote: _("$0 is demoted on $1."),
};

function sentence({ action, resource, node, to }: PlanAction): string {
  if (action === "fence") {
    return cockpit.format(_("$0 is fenced."), node);
  }
  const known = Object.hasOwn(SENTENCES, action) ? SENTENCES[action] : undefined;
  return known ? cockpit.format(known, resource, node, to) : `${action} ${resource} ${node}`;
}

export function effects(plan: Plan): string[] {
  if (plan.effects_unknown) {
    return [cockpit.format(_("The effect on the resources is unknown: $0"), plan.effects_unknown)];
  }
  if (!plan.effects) {
    return []; // a musterd that has not been restarted since the upgrade
  }
  const found = plan.effects.map(sentence);
  return found.length ? found : [_("No resource stops, starts or moves.")];
}
