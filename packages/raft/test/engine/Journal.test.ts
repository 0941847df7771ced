import { assert, describe, it } from "@effect/vitest"
import { Engine, type Input, Journal, Membership, type Next, Settings, type State } from "effect-raft/engine"
import * as BusyCluster from "./BusyCluster.ts"

const noLimit = Number.POSITIVE_INFINITY

/** Canonical JSON: no undefined fields, and field order is ignored. */
const plain = (value: unknown): string =>
  JSON.stringify(
    value,
    (_, part: unknown) =>
      typeof part === "object" && part !== null && !Array.isArray(part)
        ? Object.fromEntries(Object.entries(part).toSorted(([left], [right]) => left < right ? -1 : 1))
        : part
  )

const alone = {
  id: "n1",
  settings: Settings.defaults,
  seed: 1,
  now: 0,
  bootstrap: Membership.make([{ id: "n1", address: "" }])
}

const into = (lines: Array<string>) => (line: string): boolean => lines.push(line) > 0

const timer = (now: number): Input.Input => ({ _tag: "Timer", now })

describe("a journal", () => {
  it.each([1, 2, 5])("replays every node of busy cluster %i with the same states and outputs", (seed) => {
    const lines = new Map<string, Array<string>>()
    const nodes = new Map<
      string,
      { step: typeof Engine.stepAll; state: State.State; readonly seen: Array<Next.Next> }
    >()
    BusyCluster.run(seed, 600, (before, inputs) => {
      const written = lines.get(before.id) ?? []
      lines.set(before.id, written)
      const node = nodes.get(before.id) ??
        { step: Journal.recording(into(written)), state: before, seen: [] }
      nodes.set(before.id, node)
      const next = node.step(node.state, inputs)
      node.state = next[0]
      if (inputs.length > 0 || node.seen.length === 0) node.seen.push(next)
    })

    assert.isAtLeast(nodes.size, 1)
    for (const [id, { seen }] of nodes) {
      const written = lines.get(id) ?? []
      const { fault, turns } = Journal.replay(written.join("\n"), noLimit)
      assert.isUndefined(fault)
      assert.lengthOf(written.filter((line) => line.includes(`"before"`)), 1)
      assert.isTrue(plain(turns.map(({ after, outputs }) => [after, outputs])) === plain(seen), id)
    }
  })

  it("includes the state when it changed outside a step", () => {
    const lines: Array<string> = []
    const step = Journal.recording(into(lines))
    const [first] = Engine.start(alone)
    const [second] = step(first, [timer(1)])
    step({ ...second, electionDeadline: Number.POSITIVE_INFINITY }, [timer(2)])

    const { turns } = Journal.replay(lines.join("\n"), noLimit)

    assert.strictEqual(turns[0]?.before.heardLeaderAt, Number.NEGATIVE_INFINITY)
    assert.strictEqual(turns[1]?.before.electionDeadline, Number.POSITIVE_INFINITY)
  })

  it("includes the state after a dropped line, and periodically", () => {
    const lines: Array<string> = []
    const step = Journal.recording((line) => lines.push(line) !== 3)
    let [state] = Engine.start(alone)
    for (let now = 1; now <= 1001; now++) state = step(state, [timer(now)])[0]

    const withState = lines.flatMap((line, i) => line.includes(`"before"`) ? [i] : [])
    assert.deepStrictEqual(withState, [0, 3, 1000])
  })

  it("tolerates a truncated head, even mid-line, but reports missing lines", () => {
    const lines: Array<string> = []
    const step = Journal.recording(into(lines))
    let [state] = Engine.start(alone)
    for (let now = 1; now <= 1010; now++) state = step(state, [timer(now)])[0]
    const replay = (kept: ReadonlyArray<string>) => Journal.replay(kept.join("\n"), noLimit)

    const cut = replay([lines[7]?.slice(5) ?? "", ...lines.slice(8)])
    assert.deepStrictEqual([cut.turns.length, cut.fault], [10, undefined])
    assert.strictEqual(cut.turns.at(-1)?.after.now, state.now)
    for (const gap of [3, 1000]) {
      const { fault, turns } = replay(lines.toSpliced(gap, 1))
      assert.deepStrictEqual([turns.length, fault], [gap, `lines are missing before line ${gap + 1}`])
    }
    assert.isUndefined(replay([...lines.slice(0, 5), ...lines]).fault, "the node was restarted")
  })

  it("ends with the failing step", () => {
    const lines: Array<string> = []
    const step = Journal.recording(into(lines))
    const [state] = Engine.start(alone)
    const broken = { ...state, commit: 9 }
    assert.throws(() => step(broken, [timer(1)]))

    const { fault, turns } = Journal.replay(lines.join("\n"), noLimit)

    assert.deepStrictEqual(turns, [])
    assert.match(fault ?? "", /^the step on line 1 failed: /)
  })

  it("reports an invalid line and replays the lines before it", () => {
    const lines: Array<string> = []
    const step = Journal.recording(into(lines))
    step(step(Engine.start(alone)[0], [timer(1)])[0], [timer(2)])
    const [first = "", second = ""] = lines
    const faultOf = (text: string, maxTurns = noLimit) => {
      const { fault, turns } = Journal.replay(text, maxTurns)
      return [turns.length, fault]
    }

    assert.deepStrictEqual(faultOf(`${first}\n${second}\n`), [2, undefined])
    assert.deepStrictEqual(faultOf(`${first}\n${second.slice(0, 9)}`), [
      1,
      "line 2 is incomplete or not a journal line"
    ])
    assert.deepStrictEqual(faultOf(`{"inputs":[7]}`), [0, "line 1 is incomplete or not a journal line"])
    assert.deepStrictEqual(faultOf(second), [0, "no line contains a state to start from"])
    assert.deepStrictEqual(faultOf(`${second}\n${first}\n${second}`), [2, undefined])
    assert.deepStrictEqual(faultOf(`${first}\n${second}`, 1), [
      1,
      "the replay stopped at its limit, step 1, before the end of the journal"
    ])
  })
})
