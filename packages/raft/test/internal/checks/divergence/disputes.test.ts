/** Tests that the repair of one state machine does not end a dispute about another. */
import { expect, it } from "vitest"
import { OperatorStore } from "../../../../src/internal/alarms/operatorStore.ts"
import { Disputes, type Options } from "../../../../src/internal/checks/divergence/disputes.ts"

/** Returns a function that starts or restarts a node with the state machines "typed" and "sql". */
const node = (kept?: object) => {
  const options: Options = {
    id: "n1",
    alarms: { all: [] },
    record: new OperatorStore({ storage: {}, kept: kept && JSON.stringify(kept) }),
    membership: () => expect.unreachable(),
    lastAtStart: 9
  }
  return () => new Disputes(["typed", "sql"], options)
}

const outvoted = (machine: string) => ({ after: 5, machine, members: ["n1"], majority: ["n2", "n3"], message: "" })

it.each([
  { diverged: ["typed"], remains: false },
  { diverged: ["sql", "typed"], remains: true },
  { diverged: ["typed", "sql"], remains: true }
])("a dispute about $diverged remains after the typed state is repaired: $remains", ({ diverged, remains }) => {
  const start = node()
  for (const machine of diverged) start().open(outvoted(machine))
  start().settleIfOnly(["typed"])
  expect(start().isUnconfirmed).toBe(remains)
})

it("a dispute that an older version stored is about all state machines", () => {
  const start = node({ isUnconfirmed: true })
  start().settleIfOnly(["typed"])
  expect(start().isUnconfirmed).toBe(true)
  start().settleIfOnly(["typed", "sql"])
  expect(start().isUnconfirmed).toBe(false)
})
