import { assert, it } from "@effect/vitest"
import { type Choice, TimeCapabilities } from "../../../src/internal/primitives/timeCapabilities.ts"

const times = new TimeCapabilities([
  { id: "A", kind: "cluster", canConvert: false, dueVersions: [1, 2] },
  { id: "B", kind: "date", canConvert: false, dueVersions: [1] }
])
const advertised = ["A+due", "A+due@2", "B+date", "B+due"]
const enabled = ["A+cluster", "A+due@2", "B+date", "B+due"]
const absent = ["C+date", "C+due@3"]

it.each<[string, Partial<Choice>, Array<string>]>([
  ["each service's kind and highest version", {}, enabled],
  ["nothing that an earlier release lacks below level 3", { hasLevel3: false }, ["A+due"]],
  ["nothing for a service that only some members run", { common: [], isEnabled: () => false }, []],
  ["no change while a member is unknown", { agreed: enabled, common: [] }, enabled],
  ["no change for a service that it does not run", { agreed: absent }, [...enabled, ...absent]],
  ["nothing for a retired service", { agreed: absent, common: [...advertised, "-C+due"] }, enabled]
])("the leader logs %s", (_, given, expected) => {
  const choice = { agreed: [], common: advertised, hasLevel3: true, isEnabled: () => true, ...given }
  const wanted = [...choice.agreed, ...choice.common].filter((each) => !each.startsWith("-"))
  assert.sameMembers([...times.choose(wanted, choice)], expected)
})
