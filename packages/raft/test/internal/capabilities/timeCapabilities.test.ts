import { assert, it } from "@effect/vitest"
import {
  type Choice,
  hasDates,
  TimeCapabilities,
  type TimeUse
} from "../../../src/internal/capabilities/timeCapabilities.ts"

const times = new TimeCapabilities([
  { id: "A", kind: "cluster", canConvert: false, dueVersions: [1, 2] },
  { id: "B", kind: "date", canConvert: false, dueVersions: [1] }
])
const advertised = ["A+due", "A+due@2", "B+date", "B+due"]
const enabled = ["A+cluster", "A+due@2", "B+date", "B+due"]
const absent = ["C+date", "C+due@3"]
const rolledBack = ["A+cluster", "A+due", "B+date", "B+due"]

/** The leader has not met one member, and shares these capabilities with the others. */
const met = (byAllMet: Array<string>) => ({ common: [], advertised: { byAllMet, byNoPeer: () => false } })

it.each<[string, Partial<Choice>, Array<string>]>([
  ["each service's kind and highest version", {}, enabled],
  ["nothing that an earlier release lacks below level 3", { hasLevel3: false }, ["A+due"]],
  ["nothing for a service that only some members run", { common: [], isEnabled: () => false }, []],
  ["no change if the members share no version", { agreed: enabled, ...met([]) }, enabled],
  ["a rollback while a member is unknown", { agreed: enabled, ...met(["A+due", "B+date", "B+due"]) }, rolledBack],
  ["a new version while a member is unknown", { agreed: rolledBack, ...met(advertised) }, enabled],
  ["no first version and no dates while a member is unknown", met(advertised), ["A+cluster"]],
  ["no change for a service that it does not run", { agreed: absent }, [...enabled, ...absent]],
  ["nothing for a retired service", { agreed: absent, common: [...advertised, "-C+due"] }, enabled]
])("the leader logs %s", (_, given, expected) => {
  const choice = { agreed: [], common: advertised, hasLevel3: true, isEnabled: () => true, ...given }
  const wanted = [...choice.agreed, ...choice.common].filter((each) => !each.startsWith("-"))
  assert.sameMembers([...times.choose(wanted, choice)], expected)
})

it.each<[string, Partial<TimeUse>, Array<string>, boolean, Array<string>]>([
  ["drops the dates that all members have rolled back", {}, ["A+date"], true, []],
  ["keeps the dates that a member may have", {}, ["A+date"], false, ["A+date"]],
  ["keeps the dates that it would misread", { kind: "cluster" }, ["A+date"], true, ["A+date"]],
  ["keeps the dates that only it has", { kind: "date" }, ["A+date"], true, ["A+date"]],
  ["keeps the dates of an enabled due", {}, ["A+date", "A+due"], true, ["A+date", "A+due"]],
  ["keeps the record of cluster times", {}, ["A+cluster"], true, ["A+cluster"]],
  ["converts nothing while a member is unknown", { kind: "date", canConvert: true }, ["A+cluster"], false, [
    "A+cluster"
  ]]
])("the leader %s", (_, use, agreed, isGone, expected) => {
  const own = new TimeCapabilities([{ id: "A", kind: undefined, canConvert: false, dueVersions: [], ...use }])
  const choice = { agreed, common: [], hasLevel3: true, isEnabled: () => true }
  const members = { byAllMet: isGone ? [] : ["A+date"], byNoPeer: () => isGone }
  assert.deepStrictEqual(own.choose(agreed, { ...choice, advertised: members }), expected)
})

it("compares each service with its own capabilities", () => {
  const replacing = (from: string, to: string) => enabled.map((each) => each === from ? to : each)
  assert.isUndefined(times.conflict([...absent, ...enabled]) ?? times.missingVersion([...absent, ...enabled]))
  assert.isFalse(times.hasReplaced([], enabled) || times.hasReplaced([...absent, ...enabled], enabled))
  for (const [id, from, to] of [["A", "A+cluster", "A+date"], ["B", "B+date", "B+cluster"]] as const) {
    assert.include(times.conflict(replacing(from, to)), `${id} has run with`)
    assert.isTrue(times.hasReplaced(replacing(from, to), enabled))
  }
  for (const [id, from] of [["A", "A+due@2"], ["B", "B+due"]] as const) {
    assert.include(times.missingVersion(replacing(from, `${id}+due@10`))?.reason, `${id} needs version 10`)
    assert.isTrue(times.hasReplaced(replacing(from, `${id}+due@10`), enabled))
  }
})

it("lets a node lack a version or a service, but not a service's due", () => {
  const own = new TimeCapabilities([
    { id: "A", kind: undefined, canConvert: false, dueVersions: [] },
    { id: "B", kind: "date", canConvert: false, dueVersions: [1] }
  ])
  const capabilities = ["A+due", "A+date", "B+due@2", "C+due", "other"]
  assert.deepStrictEqual(capabilities.filter((each) => own.canLack(each)), ["A+date", "B+due@2", "C+due"])
})

it("finds the dates of any service, and ignores a service without times before it", () => {
  assert.deepStrictEqual([enabled, ["A+cluster", "A+due"], []].map(hasDates), [true, false, false])
  const own = new TimeCapabilities([
    { id: "A", kind: undefined, canConvert: false, dueVersions: [] },
    { id: "B", kind: "cluster", canConvert: false, dueVersions: [2] }
  ])
  assert.include(own.conflict(enabled), "B has run with")
  assert.isFalse(own.missingVersion(enabled)?.isRollback)
  assert.isTrue(own.missingVersion(["B+due@3"])?.isRollback)
})
