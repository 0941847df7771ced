/** Follows "Upgrade Effect" in `docs/guide/upgrades.md`, across the release that has changed `DateTime.add`. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { cpSync, mkdtempSync } from "node:fs"
import { join } from "node:path"
import { eventually } from "../fixtures/eventually.ts"
import * as Application from "../stacks/Application.ts"
import * as Members from "./Members.ts"
import * as Versions from "./Versions.ts"

const { ids } = Members

const [before, after] = [{ effect: "4.2.1" }, { effect: "4.2.2" }]

const rehearsal = `
  import { Rehearsal } from "@effect-raft/node"
  import { Effect } from "effect"
  import * as Deployed from "./.releases/v12/src/Billing.ts"
  import * as Billing from "./src/Billing.ts"
  const run = Rehearsal.run(Deployed.layer, Billing.layer, { directory: process.argv[2] })
  console.log(JSON.stringify((await Effect.runPromise(run)).problems.map(({ kind }) => kind)))`

/** A repository in the project, whose deployed version has its own Effect. */
const repositoryIn = Effect.fnUntraced(function*(project: string) {
  const directory = mkdtempSync(join(project, "repository-"))
  const run = (program: string, ...args: ReadonlyArray<string>) => Application.run(directory, [program, ...args])
  Application.write(directory, { ...Application.manifest, "rehearse.ts": rehearsal })
  cpSync(join(project, "Billing.ts"), join(directory, "src/Billing.ts"))
  yield* run("git", "init", "--quiet")
  yield* run("git", "add", "--all")
  yield* run("git", "-c", "user.name=t", "-c", "user.email=t@t", "commit", "--quiet", "-m", "sources")
  yield* run("git", "tag", "v12")
  yield* run("effect-raft", "release", "v12")
  yield* run("npm", "install", "--no-save", "--prefix", ".releases/v12/src", `effect@${before.effect}`)
  return directory
})

it.live("the rehearsal and the nodes detect the edit, and a rewritten handler rolls out", () =>
  Effect.gen(function*() {
    const [older, newer, members] = [
      yield* Versions.install(before),
      yield* Versions.install(after),
      yield* Members.make
    ]
    const restart = (id: Members.Id, project: string, variables = {}) =>
      Effect.andThen(members.stop(id), members.start(id, project, "./Billing.ts", variables))
    const awaitLog = (text: string) =>
      eventually(`n3 has logged "${text}"`, () => assert.include(members.output.n3, text), { every: 200 })
    const assertDue = (id: Members.Id, count: number) =>
      eventually(
        `${id} has ${count} invoices`,
        Effect.map(
          Effect.sandbox(members.call(id, "due")),
          (due) => assert.deepEqual(due, Array(count).fill("2027-03-02"))
        ),
        { every: 200 }
      )
    for (const id of ids) yield* members.start(id, id === "n3" ? newer : older, "./Billing.ts")

    yield* members.call("n3", "issue", "2027-01-30")
    yield* awaitLog("this node is quarantined")
    yield* restart("n3", older)
    yield* assertDue("n3", 1)

    yield* restart("n3", newer)
    yield* awaitLog("gives app/Billing a different state than before the restart")
    yield* restart("n3", older)
    yield* assertDue("n3", 1)

    const [repository, data] = [yield* repositoryIn(newer), join(members.folderOf("n1"), "data")]
    const rehearse = (variables = {}) => Application.run(repository, ["node", "rehearse.ts", data], variables)
    assert.strictEqual(yield* rehearse(), `["UndeclaredEdit"]\n`)
    assert.strictEqual(yield* rehearse({ STEPS: "true" }), "[]\n")

    for (const [index, id] of ids.entries()) {
      yield* restart(id, newer, { STEPS: "true" })
      yield* members.call(id, "issue", "2027-01-30")
      for (const each of ids) yield* assertDue(each, index + 2)
    }
  }), 1_200_000)
