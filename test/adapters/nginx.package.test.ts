/** Runs the WebSocket example on the installed tarballs, behind the nginx configuration in its README. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { cpSync, existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { freePorts } from "../fixtures/freePorts.ts"
import * as Installation from "../install/Installation.ts"
import { root } from "../released/Release.ts"
import * as Application from "../stacks/Application.ts"

const example = join(root, "examples/websocket")
const nginx = "/usr/sbin/nginx"

interface Member {
  readonly id: string
  readonly port: number
  readonly proxyPort: number
}

const addressOf = ({ proxyPort }: Member) => `wss://127.0.0.1:${proxyPort}`

const startProxy = Effect.fnUntraced(function*(directory: string, members: ReadonlyArray<Member>) {
  const certificate = "-x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out cert.pem"
  const names = "-subj /CN=proxy -addext subjectAltName=IP:127.0.0.1"
  yield* Application.run(directory, ["openssl", "req", ...certificate.split(" "), ...names.split(" ")])
  const [, block = ""] = /^```nginx\n(.*?)^```$/ms.exec(readFileSync(join(example, "README.md"), "utf8")) ?? []
  const servers = members.map(({ port, proxyPort }) =>
    block.replace(":3001;", `:${port};`).replace("listen 8443", `listen 127.0.0.1:${proxyPort}`)
  )
  const folders = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${name};`)
  Application.write(directory, {
    "nginx.conf": `daemon off; master_process off; pid nginx.pid; events {}
      http { access_log off; ${folders.join(" ")} ${servers.join("")} }`
  })
  const proxy = yield* Application.start(directory, [nginx, "-p", directory, "-c", "nginx.conf", "-e", "stderr"])
  yield* proxy.eventually("nginx has started", () => assert.isTrue(existsSync(join(directory, "nginx.pid"))))
})

/** The ID of the leader with the highest term in these logs. */
const leaderIn = (logs: string) =>
  [...logs.matchAll(/(n\d) is the leader in term (\d+)/g)].sort((a, b) => Number(a[2]) - Number(b[2])).at(-1)?.[1]

it.live.runIf(existsSync(nginx))(
  "a remote client writes over wss:// through three kills of the leader, and each write is applied once",
  () =>
    Effect.gen(function*() {
      const directory = yield* Installation.application
      cpSync(join(example, "src"), join(directory, "src"), { recursive: true })
      const [first = 0] = yield* freePorts(6)
      const members = [0, 1, 2].map((n) => ({ id: `n${n + 1}`, port: first + n, proxyPort: first + 3 + n }))
      yield* startProxy(directory, members)

      const shared = { APP_SECRET: "what every node knows", NODE_EXTRA_CA_CERTS: join(directory, "cert.pem") }
      const start = (member: Member) =>
        Effect.map(
          Application.start(directory, ["node", "src/node.ts"], {
            ...shared,
            RAFT_ID: member.id,
            RAFT_MEMBERS: members.map((each) => `${each.id}=${addressOf(each)}`).join(),
            APP_PORT: `${member.port}`
          }),
          (process) => ({ ...process, member })
        )
      // The application responds with 503 until its node is ready.
      const untilReady = ({ eventually, member }: Effect.Success<ReturnType<typeof start>>) =>
        eventually(
          `${member.id} is ready`,
          async () => assert.strictEqual((await fetch(`http://127.0.0.1:${member.port}/`)).status, 404)
        )
      const nodes = yield* Effect.forEach(members, start)
      yield* Effect.forEach(nodes, untilReady)

      const APP_NODE = addressOf(members[0]!)
      const client = yield* Application.start(directory, ["node", "src/client.ts"], { ...shared, APP_NODE })
      const totals = () => [...client.output().matchAll(/^total (\d+)$/gm)].map(([, total]) => Number(total))
      const moreWrites = Effect.suspend(() => {
        const before = totals().length
        return client.eventually("the client has written again", () => assert.isAbove(totals().length, before + 3))
      })

      yield* moreWrites
      for (let kills = 0; kills < 3; kills++) {
        const id = leaderIn(nodes.map(({ output }) => output()).join(""))
        const leader = nodes.findLast(({ member }) => member.id === id) ?? assert.fail("no leader is logged")
        yield* leader.stop("SIGKILL")
        yield* moreWrites
        const restarted = yield* start(leader.member)
        nodes.push(restarted)
        yield* untilReady(restarted)
      }
      yield* moreWrites
      // A write that is applied twice skips a total, and a lost write repeats one.
      assert.deepStrictEqual(totals(), totals().map((_, index) => index + 1))
    })
)
