"""A spec with many resources of the usual kinds."""

HEAD = '[cluster]\nname = "web"\nsize = 2\n'


def resources(count, nodes=(), units=()):
    """Return `count` resources and about as many constraints, as TOML.

    Args:
        count: a multiple of 10.
        nodes: names for location constraints.
        units: systemd units, which replace some of the agents.
    """
    return "".join(_ten(start, nodes, units) for start in range(0, count, 10))


def _ten(start, nodes, units):
    names = [f"app-{start + n}" for n in range(10)]
    text = ""
    for n, name in enumerate(names):
        number = start + n
        agent, options = "ocf:pacemaker:Dummy", f'options = {{ fake = "value {number}" }}\n'
        if n == 8:
            agent, options = "ocf:pacemaker:Stateful", "clone = { promotable = true }\n"
        elif n == 9 and start // 10 < len(units):
            agent, options = f"systemd:{units[start // 10]}", "data = []\n"
        text += f'[[resource]]\nid = "{name}"\nagent = "{agent}"\n{options}'
        text += f'group = "group-{start}"\n' if n < 3 else ""
        text += f"meta = {{ priority = {number + 1} }}\n" if n == 3 else ""
        text += f"utilization = {{ cpu = {number + 1} }}\n" if n == 4 else ""
        text += f'clone = {{ interleave = true, id = "all-{number}" }}\n' if n == 7 else ""
        if n != 8:
            monitor = f'{{ interval = "{3000 + number}s", timeout = "{300 + number}s" }}'
            text += f'operations = {{ monitor = {monitor}, start = {{ timeout = "600s" }} }}\n'
    text += f'[[group]]\nid = "group-{start}"\nmeta = {{ priority = {start + 1} }}\n'
    table = "[[constraint]]\ntype = "
    for one, other in ((3, 4), (5, 6), (9, 7)):
        text += f'{table}"order"\nfirst = "{names[other]}"\nthen = "{names[one]}"\n'
        text += f'{table}"colocation"\nresource = "{names[one]}"\nwith = "{names[other]}"\n'
        text += f"score = {start + one}\n"
    text += f'{table}"order"\nset = [{{ resources = ["{names[4]}", "{names[6]}"] }}]\n'
    for n in (4, 6, 9):
        where = f'node = "{nodes[n % len(nodes)]}"' if nodes else 'rule = "defined rack"'
        score = (start + n) * (-1 if n == 6 and not nodes else 1)
        text += f'{table}"location"\nresource = "{names[n]}"\n{where}\nscore = {score}\n'
    return text
