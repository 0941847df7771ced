/** Runs each command of the operations guide, in order, against real processes. */
import { Program } from "@effect-raft/cli"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestConsole } from "effect/testing"
import { execFile } from "node:child_process"
import { randomBytes } from "node:crypto"
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { connect, createServer } from "node:net"
import { dirname, join } from "node:path"
import { freePorts } from "../fixtures/freePorts.ts"
import { KvCluster, type NoResponse } from "../fixtures/KvCluster.ts"
import { programOf } from "../fixtures/programs.ts"

const pages = ["operating", "membership", "backups", "disaster-recovery"]
  .map((name) => readFileSync(new URL(`../../docs/guide/${name}.md`, import.meta.url), "utf8"))
const main = programOf("effect-raft")

const blocks = [...pages.join("").matchAll(/^```\w*\n(.*?)^```$/gms)].map(([, block = ""]) => block)

/** The commands in the guide. */
const commands = blocks.join("").split("\n").filter((line) => /^(?:npx )?effect-raft [a-z]/.test(line))
  .map((line) => line.replaceAll(/^npx |\s+#.*$/g, ""))

const secret = randomBytes(32).toString("base64")

/** The guide's settings file, with its blank secret filled in. */
const settings = (blocks.find((block) => block.includes("RAFT_TCP_SECRET=")) ?? "")
  .replace(/(?<=RAFT_TCP_SECRET=)$/m, secret)

/** The status columns that the guide shows. */
const columns = blocks.join("").split("\n").find((line) => line.startsWith("  id  address"))?.trim().split(/ +/) ?? []

/** Forwards one port to another, to simulate a node whose address has changed. */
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
  const addresses = new Map(cluster.nodes.map(({ id, raft }) => [`10.0.0.${id.slice(1)}:7101`, raft]))
  addresses.set("10.0.0.12:7101", `127.0.0.1:${moved}`)
  /** Replaces the guide's addresses and paths with local ones. The test never connects to the guide's addresses. */
  const localize = (text: string) =>
    text.replaceAll(/10\.0\.0\.\d+:7101/g, (address) => addresses.get(address) ?? "")
      .replace("/var/lib/kv", cluster.dataOf("n1"))
      .replaceAll(/monday\.backup|(?<= )restored/g, (name) => join(folder, name))
  writeFileSync(join(folder, "kv.env"), localize(settings))
  writeFileSync(join(folder, "secret"), secret)
  const flags = ["--secret-file", join(folder, "secret")]
  return { cluster, folder, localize, flags, moved: `127.0.0.1:${moved}` }
})

type Fixture = Effect.Success<typeof start>

/** Converts a command from the guide to arguments for the local cluster. */
const argumentsOf = ({ folder, localize }: Fixture, command: string): ReadonlyArray<string> => {
  const args = localize(command).split(" ").slice(1)
  const isRunning = !/^(?:doctor|restore)$/.test(args[0] ?? "")
  const endOfFlags = args.includes("--") ? args.indexOf("--") : args.length
  return isRunning ? args.toSpliced(endOfFlags, 0, "--settings", join(folder, "kv.env")) : args
}

/** Runs a command until it prints something, then sends SIGINT. */
const watch = (args: ReadonlyArray<string>) =>
  Effect.callback<{ readonly code: number; readonly out: string }>((resume) => {
    const child = execFile(process.execPath, [main, ...args], (error, out) => {
      resume(Effect.succeed({ code: typeof error?.code === "number" ? error.code : 0, out }))
    })
    child.stdout?.once("data", () => child.kill("SIGINT"))
  })

/** The setup for a command, and its expected output and exit code. */
interface Step {
  readonly before?: (fixture: Fixture) => Effect.Effect<unknown, NoResponse>
  readonly output: RegExp
  readonly code?: number
}

const run = (id: string) => ({ cluster, flags }: Fixture) => cluster.start(id, { flags })
const kill = (...ids: ReadonlyArray<string>) => ({ cluster }: Fixture) =>
  Effect.forEach(ids, (id) => cluster.stop(id, "SIGKILL"))

/** Kills the other members and waits until n1 has no leader. */
const loseQuorum = (fixture: Fixture) =>
  Effect.andThen(
    kill("n2", "n4", "n6")(fixture),
    fixture.cluster.eventually("n1 has no leader", Effect.orDie(fixture.cluster.status("n1")), {
      until: ({ leader }) => leader === null,
      every: 50
    })
  )

const steps: ReadonlyArray<readonly [command: string, step: Step]> = [
  ["effect-raft status", {
    output: new RegExp(`Cluster kv: leader n\\d, term \\d+.*\\n\\n +${columns.join(" +")}\\n`)
  }],
  ["effect-raft status --watch", { output: /Cluster kv: leader n\d, term/, code: 130 }],
  ["effect-raft members", { output: /n3 +127\.0\.0\.1:\d+ +yes/ }],
  ["effect-raft explain", { output: /is the leader of term/ }],
  ["effect-raft history", { output: / \d+ +n\d +no leader was known\n/ }],
  ["effect-raft alarms", { output: /^No alarms\.$/ }],
  ["effect-raft alarms clear n3 --kind disk", { output: /^No alarms to clear\.$/ }],
  ["effect-raft alarms clear", { output: /^No alarms to clear\.$/ }],
  // The key-value store has no background work, so these show only that the name and the ID arrive.
  ["effect-raft retry mail welcome-17", { output: /mail has no failure with ID welcome-17/, code: 2 }],
  ["effect-raft retry app/Orders.mails --all", { output: /no work named app\/Orders\.mails/, code: 2 }],
  ["effect-raft retry -- mail -17", { output: / -17/, code: 2 }],
  ["effect-raft add n4 10.0.0.4:7101", { before: run("n4"), output: /Member n4 added as a voter/ }],
  [
    "effect-raft add n5 10.0.0.5:7101 --learner --metadata zone=b",
    { before: run("n5"), output: /Member n5 added as a learner/ }
  ],
  ["effect-raft promote n5", { output: /Member n5 promoted to voter/ }],
  ["effect-raft remove n5", { output: /Member n5 removed/ }],
  [
    "effect-raft replace n3 n6 10.0.0.6:7101",
    {
      before: (fixture) => Effect.andThen(kill("n3", "n5")(fixture), run("n6")(fixture)),
      output: /Member n3 replaced by n6/
    }
  ],
  ["effect-raft move n2 10.0.0.12:7101", { output: /Address of member n2 updated to 127\.0\.0\.1/ }],
  ["effect-raft transfer n1", { output: /n1 is the leader/ }],
  ["effect-raft backup monday.backup --nodes 10.0.0.1:7101", {
    output: /Backup of cluster kv saved to .* \(entry \d+/
  }],
  [
    "effect-raft restore monday.backup restored --cluster kv-2 --members n1=10.0.0.1:7101,n2=10.0.0.2:7101,n3=10.0.0.3:7101",
    { output: /Restored cluster kv-2 from kv/ }
  ],
  ["effect-raft doctor /var/lib/kv", { output: /OK: all checksums are valid/ }],
  ["effect-raft recover --dry-run", { before: loseQuorum, output: /Members to remove permanently: n2, n4, n6/ }],
  ["effect-raft recover --yes", { output: /n1 is the leader/ }]
]

it.live(
  "every command in the operations guide works as documented",
  () =>
    Effect.gen(function*() {
      // The other steps are those of the troubleshooting page, and flags that only `--help` shows.
      assert.deepStrictEqual(commands, steps.map(([command]) => command).filter((each) => commands.includes(each)))
      const fixture = yield* start
      const { cluster, flags, folder, moved } = fixture
      for (const id of ["n1", "n2", "n3"]) yield* cluster.start(id, { flags })
      yield* forward(moved, cluster.nodeOf("n2").raft)
      yield* cluster.leader
      // On a busy machine the first leader may be deposed before it commits anything.
      assert.strictEqual(yield* Program.run(argumentsOf(fixture, "effect-raft wait --all")), 0)
      for (const [command, { before, code = 0, output }] of steps) {
        yield* before?.(fixture) ?? Effect.void
        const args = argumentsOf(fixture, command)
        const [lines, errors] = [yield* TestConsole.logLines, yield* TestConsole.errorLines]
        const done = args.includes("--watch")
          ? yield* watch(args)
          : { code: yield* Program.run(args), out: (yield* TestConsole.logLines).slice(lines.length).join("\n") }
        const err = (yield* TestConsole.errorLines).slice(errors.length).join("\n")
        assert.deepStrictEqual([command, done.code], [command, code], `${done.out}${err}`)
        assert.match(code === 2 ? err : done.out, output)
      }
      assert.isTrue(existsSync(join(folder, "restored", "n2")))
    }).pipe(Effect.scoped, Effect.provide([NodeServices.layer, TestConsole.layer]))
)
