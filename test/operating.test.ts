/** Runs each command of the guide's page on operating a cluster, in order, against real processes. */
import { Program } from "@effect-raft/cli"
import { NodeServices } from "@effect/platform-node"
import { assert, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import { TestConsole } from "effect/testing"
import { execFile } from "node:child_process"
import { randomBytes } from "node:crypto"
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { connect, createServer } from "node:net"
import { dirname, join } from "node:path"
import { freePorts } from "./freePorts.ts"
import { KvCluster, type NoAnswer } from "./KvCluster.ts"
import { programOf } from "./programs.ts"

const page = readFileSync(new URL("../docs/guide/operating.md", import.meta.url), "utf8")
const main = programOf("effect-raft")

const blocks = [...page.matchAll(/^```(?:sh)?\n(.*?)^```$/gms)].map(([, block = ""]) => block)

/** The commands of the page. */
const commands = blocks.join("").split("\n").filter((line) => line.startsWith("effect-raft "))
  .map((line) => line.replace(/\s+#.*$/, ""))

const secret = randomBytes(32).toString("base64")

/** The settings that the page puts into a file. It leaves the secret to the reader. */
const settings = (blocks.find((block) => block.includes("RAFT_TCP_secret=")) ?? "")
  .replace(/(?<=RAFT_TCP_secret=)$/m, secret)

/** The columns of the status, as the page shows them. */
const columns = blocks.join("").split("\n").find((line) => line.startsWith("  id  address"))?.trim().split(/ +/) ?? []

/** A port that leads to another one, for a node that others find elsewhere. */
const forward = (from: string, to: string) =>
  Effect.acquireRelease(
    Effect.callback<ReturnType<typeof createServer>>((resume) => {
      const portOf = (address: string) => Number(address.split(":")[1])
      const server = createServer((near) => {
        const far = connect(portOf(to), "127.0.0.1")
        near.pipe(far).pipe(near)
        for (const [one, other] of [[near, far], [far, near]] as const) one.on("error", () => other.destroy())
      })
      server.listen(portOf(from), "127.0.0.1", () => resume(Effect.succeed(server)))
    }),
    (server) => Effect.sync(() => void server.close())
  )

const start = Effect.gen(function*() {
  const cluster = yield* KvCluster.of(["n1", "n2", "n3", "n4", "n5", "n6"], ["n1", "n2", "n3"])
  const folder = dirname(cluster.dataOf("n1"))
  const [moved = 0] = yield* freePorts(1)
  const places = new Map(cluster.places.map(({ id, raft }) => [`10.0.0.${id.slice(1)}:7101`, raft]))
  places.set("10.0.0.12:7101", `127.0.0.1:${moved}`)
  /** The page has addresses and directories of several machines. The test connects to none of those. */
  const here = (text: string) =>
    text.replaceAll(/10\.0\.0\.\d+:7101/g, (there) => places.get(there) ?? "")
      .replace("/var/lib/kv", cluster.dataOf("n1"))
      .replaceAll(/monday\.backup|(?<= )restored/g, (name) => join(folder, name))
  writeFileSync(join(folder, "kv.env"), here(settings))
  writeFileSync(join(folder, "secret"), secret)
  const flags = ["--secret-file", join(folder, "secret")]
  return { cluster, folder, here, flags, moved: `127.0.0.1:${moved}` }
})

type Story = Effect.Success<typeof start>

/** A command as the page has it, with the arguments of this machine. */
const argumentsOf = ({ folder, here }: Story, command: string): ReadonlyArray<string> => {
  const args = here(command).split(" ").slice(1)
  const isRunning = !/^(?:doctor|restore)$/.test(args[0] ?? "")
  return isRunning ? [...args, "--settings", join(folder, "kv.env")] : args
}

/** Runs the command until it has printed something, then stops it as Ctrl-C does. */
const watch = (args: ReadonlyArray<string>) =>
  Effect.callback<{ readonly code: number; readonly out: string }>((resume) => {
    const child = execFile(process.execPath, [main, ...args], (error, out) => {
      resume(Effect.succeed({ code: typeof error?.code === "number" ? error.code : 0, out }))
    })
    child.stdout?.once("data", () => child.kill("SIGINT"))
  })

/** What happens before a command, and what it prints. */
interface Step {
  readonly before?: (story: Story) => Effect.Effect<unknown, NoAnswer>
  readonly says: RegExp
  readonly code?: number
}

const run = (id: string) => ({ cluster, flags }: Story) => cluster.start(id, { flags })
const kill = (...ids: ReadonlyArray<string>) => ({ cluster }: Story) =>
  Effect.forEach(ids, (id) => cluster.stop(id, "SIGKILL"))

/** Ends when n1 has noticed that it is alone. */
const loseMajority = (story: Story) =>
  Effect.andThen(
    kill("n2", "n4", "n6")(story),
    Effect.repeat(story.cluster.status("n1"), {
      until: ({ leader }) => leader === null,
      schedule: Schedule.spaced("50 millis")
    })
  )

const steps: ReadonlyArray<readonly [command: string, step: Step]> = [
  ["effect-raft status", { says: new RegExp(`Cluster kv: leader n\\d, term \\d+.*\\n\\n +${columns.join(" +")}\\n`) }],
  ["effect-raft status --watch", { says: /Cluster kv: leader n\d, term/, code: 130 }],
  ["effect-raft members", { says: /n3 +127\.0\.0\.1:\d+ +yes/ }],
  ["effect-raft explain", { says: /is the leader of term/ }],
  ["effect-raft history", { says: / \d+ +n\d +no leader was known\n/ }],
  ["effect-raft alarms", { says: /^No alarms\.$/ }],
  ["effect-raft alarms clear n3 --kind disk", { says: /^No alarms to clear\.$/ }],
  ["effect-raft alarms clear", { says: /^No alarms to clear\.$/ }],
  ["effect-raft add n4 10.0.0.4:7101", { before: run("n4"), says: /Member n4 added as a voter/ }],
  [
    "effect-raft add n5 10.0.0.5:7101 --learner --metadata zone=b",
    { before: run("n5"), says: /Member n5 added as a learner/ }
  ],
  ["effect-raft promote n5", { says: /Member n5 promoted to voter/ }],
  ["effect-raft remove n5", { says: /Member n5 removed/ }],
  [
    "effect-raft replace n3 n6 10.0.0.6:7101",
    {
      before: (story) => Effect.andThen(kill("n3", "n5")(story), run("n6")(story)),
      says: /Member n3 replaced by n6/
    }
  ],
  ["effect-raft move n2 10.0.0.12:7101", { says: /Address of member n2 updated to 127\.0\.0\.1/ }],
  ["effect-raft transfer n1", { says: /n1 is the leader/ }],
  ["effect-raft backup monday.backup", { says: /Backup of cluster kv saved to .* \(entry \d+/ }],
  ["effect-raft doctor /var/lib/kv", { says: /OK: all checksums are valid/ }],
  [
    "effect-raft restore monday.backup restored --cluster kv-2 --members n1=10.0.0.1:7101,n2=10.0.0.2:7101,n3=10.0.0.3:7101",
    { says: /Restored cluster kv-2 from kv/ }
  ],
  ["effect-raft recover --dry-run", { before: loseMajority, says: /Members to remove permanently: n2, n4, n6/ }],
  ["effect-raft recover --yes", { says: /n1 is the leader/ }]
]

it.live(
  "every command of the page on operating a cluster does what the page says",
  () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(commands, steps.map(([command]) => command))
      const story = yield* start
      const { cluster, flags, folder, moved } = story
      for (const id of ["n1", "n2", "n3"]) yield* cluster.start(id, { flags })
      yield* forward(moved, cluster.placeOf("n2").raft)
      // On a busy machine the first leader may lose its place before it has committed anything.
      assert.strictEqual(yield* Program.run(argumentsOf(story, "effect-raft wait --all")), 0)
      for (const [command, { before, code = 0, says }] of steps) {
        yield* before?.(story) ?? Effect.void
        const args = argumentsOf(story, command)
        const [lines, errors] = [yield* TestConsole.logLines, yield* TestConsole.errorLines]
        const done = args.includes("--watch")
          ? yield* watch(args)
          : { code: yield* Program.run(args), out: (yield* TestConsole.logLines).slice(lines.length).join("\n") }
        const err = (yield* TestConsole.errorLines).slice(errors.length).join("\n")
        assert.deepStrictEqual([command, done.code], [command, code], `${done.out}${err}`)
        assert.match(done.out, says)
      }
      assert.isTrue(existsSync(join(folder, "restored", "n2")))
    }).pipe(Effect.scoped, Effect.provide([NodeServices.layer, TestConsole.layer]))
)
