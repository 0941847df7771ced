import { assert, it } from "@effect/vitest"
import { PeerEvidence, type Report, unconfirmedIn } from "../../../../src/internal/checks/replay/peerEvidence.ts"

const report = (hash: string | undefined, isUnverified = false) => ({ hash, isUnverified })
const own = report("a 8 1", true)

it.each(
  [
    [report("a 8 1"), "Equal"],
    [report("a 8 2"), "Different"],
    [report("a 8 1", true), "EqualUnverified"],
    [report("a 8 2", true), "DifferentUnverified"],
    [report("b 8 1"), "Incomparable"],
    [report(undefined), "Incomparable"]
  ] as const
)("a peer's report %j is %s", (peer, result) => {
  const evidence = new PeerEvidence("n1")
  evidence.add(5, "n2", peer)
  evidence.add(5, "n1", own)
  assert.deepStrictEqual(evidence.answersFrom(5), [{ from: "n2", index: 5, result }])
})

it("neither an earlier match nor the node's own report is evidence", () => {
  const evidence = new PeerEvidence("n1")
  for (const index of [4, 5]) evidence.add(index, "n1", own)
  evidence.add(4, "n2", report(own.hash))
  assert.isEmpty(evidence.answersFrom(5))
  assert.deepStrictEqual([evidence.hasReport(4, false), evidence.hasReport(5, false)], [true, false])
  assert.isFalse(evidence.hasReport(4, true))
})

it("the state counts as unhashable only after the node's own attempt", () => {
  const evidence = new PeerEvidence("n1")
  evidence.add(4, "n1", report(undefined))
  evidence.add(5, "n2", report(undefined))
  assert.deepStrictEqual([evidence.isUnhashable(4), evidence.isUnhashable(5)], [true, false])
})

it("a slow peer's report still counts after many checks, and the oldest are forgotten", () => {
  const evidence = new PeerEvidence("n1")
  for (let index = 1; index <= 200; index++) evidence.add(index, "n1", own)
  for (const index of [1, 150, 200]) evidence.add(index, "n2", report(own.hash))
  assert.deepStrictEqual(evidence.answersFrom(1).map(({ index }) => index), [150, 200])
})

const reshaped = (services: Record<string, string>) => ({ ...report("b 8 1"), services: Object.entries(services) })

it.each<[string, Array<Report>, Array<string>, Array<string> | undefined]>([
  ["lacks an unedited service", [reshaped({ A: "a 1", B: "b 1" })], ["Equal"], []],
  ["lacks an edited service", [reshaped({ A: "a 1" })], ["Incomparable"], ["B"]],
  ["differs beside another schema", [reshaped({ A: "a 2", B: "x 1" })], ["Different"], ["A", "B"]],
  ["is unverified", [{ ...reshaped({ A: "a 1", B: "b 1" }), isUnverified: true }], ["EqualUnverified"], ["A", "B"]],
  ["is outvoted", [{ ...reshaped({ A: "a 2" }), hash: undefined }], ["Incomparable"], undefined],
  ["sends no service hashes", [report("b 8 1")], ["Incomparable"], undefined],
  ["alone differs", [reshaped({ A: "a 2" }), reshaped({ A: "a 1" })], ["Incomparable", "Incomparable"], ["B"]]
])("compares each service with a peer that %s", (_, peers, results, unconfirmed) => {
  const evidence = new PeerEvidence("n1")
  evidence.add(5, "n1", { ...reshaped({ A: "a 1", B: "b 1", C: "c 1" }), ...own, edited: ["A", "B"] })
  for (const [at, peer] of peers.entries()) evidence.add(5, `n${at + 2}`, peer)
  const answers = evidence.answersFrom(5)
  assert.deepStrictEqual([answers.map(({ result }) => result), unconfirmedIn(answers)], [results, unconfirmed])
})
