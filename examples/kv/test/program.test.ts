import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Option, References, Result } from "effect"
import { existsSync, writeFileSync } from "node:fs"
import { connect, type Socket } from "node:net"
import { join } from "node:path"
import { freePorts } from "../../../test/freePorts.ts"
import { withoutBusyWarnings } from "../../../test/printed.ts"
import * as Capacity from "../src/Capacity.ts"
import * as Flags from "../src/Flags.ts"
import * as Serve from "../src/Serve.ts"
import { ask, request, until } from "./Client.ts"
import * as Program from "./Program.ts"

const three = "n1=127.0.0.1:7101,n2=127.0.0.1:7102,n3=127.0.0.1:7103"

const flags = { "--id": "n1", "--data": "DIR", "--http": "127.0.0.1:8101", "--cluster": three }

/** `serve` with these flags instead; undefined leaves one out. */
const serve = (changes: Readonly<Record<string, string | undefined>>): ReadonlyArray<string> => [
  "serve",
  ...Object.entries({ ...flags, ...changes }).flatMap(([flag, value]) => value === undefined ? [] : [flag, value])
]

/** Waits until the program has ended, which it should have done with one line on stderr. */
const refusal = (...args: ReadonlyArray<string>) =>
  Effect.scoped(Effect.gen(function*() {
    const program = yield* Program.run(...args)
    const code = yield* program.ended
    assert.deepStrictEqual([code, program.stdout()], [2, ""], program.stderr())
    assert.match(program.stderr(), /^[^\n]+\n$/)
    return program.stderr()
  }))

describe("the command line", () => {
  it("is taken apart as it is documented", () => {
    const members = [1, 2, 3].map((n) => ({ id: `n${n}`, address: `127.0.0.1:710${n}` }))
    const http = { host: "127.0.0.1", port: 8101 }
    const expected = {
      _tag: "Serve",
      id: "n1",
      cluster: "kv",
      founders: members,
      address: "127.0.0.1:7101",
      listen: undefined,
      http,
      announced: http,
      allowedHosts: [],
      storage: "file",
      directory: "DIR",
      maxProtocol: undefined,
      journal: undefined,
      secretFile: undefined,
      tls: undefined
    }

    assert.deepStrictEqual(Object(Flags.parse(serve({}))).success, expected)
    assert.deepStrictEqual(Object(Flags.parse(serve({ "--storage": "file" }))).success, expected)
    assert.deepStrictEqual(Object(Flags.parse(serve({ "--storage": "memory", "--data": undefined }))).success, {
      ...expected,
      storage: "memory",
      directory: undefined
    })
    assert.deepStrictEqual(Object(Flags.parse(serve({ "--storage": "sqlite" }))).success, {
      ...expected,
      storage: "sqlite"
    })
    assert.deepStrictEqual(Object(Flags.parse(serve({ "--name": "shop" }))).success, { ...expected, cluster: "shop" })
    assert.deepStrictEqual(Object(Flags.parse(serve({ "--listen": "0.0.0.0:1" }))).success, {
      ...expected,
      listen: "0.0.0.0:1"
    })
    assert.deepStrictEqual(Object(Flags.parse(serve({ "--listen": "unix:/run/n1", "--max-protocol": "3" }))).success, {
      ...expected,
      listen: "unix:/run/n1",
      maxProtocol: 3
    })
    assert.deepStrictEqual(
      Object(Flags.parse([...serve({ "--cluster": "n1=127.0.0.1:7101" }), "--join"])).success,
      { ...expected, founders: undefined }
    )
    assert.deepStrictEqual(
      Object(Flags.parse(serve({ "--http": "0.0.0.0:8101", "--cluster": three.replaceAll(",", " , ") }))).success,
      { ...expected, http: { host: "0.0.0.0", port: 8101 } }
    )
    for (const help of ["help", "-h", "--help"]) assert.strictEqual(Object(Flags.parse([help])).success._tag, "Help")
    assert.strictEqual(Object(Flags.parse(["--version"])).success._tag, "Version")
    assert.deepStrictEqual(Object(Flags.parse(["start", "--data=x=y"])).success, {
      _tag: "Start",
      directory: "x=y",
      raftPort: 7101,
      httpPort: 8101
    })
  })

  const wrong: ReadonlyArray<readonly [ReadonlyArray<string>, string]> = [
    [[], "say serve or start"],
    [["stop"], "no command stop"],
    [[...serve({}), "--verbose", "1"], "--verbose is no flag"],
    [[...serve({}), "--id", "n1"], "--id is given twice"],
    [[...serve({ "--id": undefined }), "--id"], "--id needs a value"],
    [["serve", "n1"], "n1 is no flag"],
    [serve({ "--id": undefined }), "--id is missing"],
    [serve({ "--data": undefined }), "--data is missing"],
    [serve({ "--http": undefined }), "--http is missing"],
    [serve({ "--cluster": undefined }), "--cluster is missing"],
    [serve({ "--id": "n4" }), "--id n4 is not in --cluster"],
    [serve({ "--http": "8101" }), "--http 8101 is not host:port"],
    [serve({ "--http": "127.0.0.1:99999" }), "--http 127.0.0.1:99999 is not host:port"],
    [serve({ "--listen": "7101" }), "--listen 7101 is not host:port"],
    [serve({ "--http": "0.0.0.0:1", "--cluster": "n1=unix:/run/n1" }), "say --announce host:port"],
    [serve({ "--tls-cert": "n1.pem" }), "--tls-cert, --tls-key and --tls-ca go together"],
    [serve({ "--cluster": "n1=0.0.0.0:7101" }), "other nodes cannot dial 0.0.0.0:7101"],
    [serve({ "--storage": "paper" }), "--storage is file, sqlite or memory, not paper"],
    [serve({ "--cluster": "n1" }), `"n1" is none`],
    [serve({ "--cluster": `,${three}` }), `"" is none`],
    [serve({ "--cluster": "n1=nowhere" }), "is no address: write host:port"],
    [serve({ "--cluster": "n1=127.0.0.1:0" }), "127.0.0.1:0 has no port"],
    [serve({ "--cluster": `${three},n1=127.0.0.1:7104` }), "--cluster: two members are called n1"],
    [serve({ "--cluster": `${three},n4=127.0.0.1:7101` }), "--cluster: two members are at 127.0.0.1:7101"],
    [serve({ "--name": "ü".repeat(128) }), "--name is longer than 255 bytes"],
    [serve({ "--id": "ü".repeat(128), "--cluster": `${"ü".repeat(128)}=h:7101` }), "longer than 255 bytes"],
    [[...serve({}), "--join"], "with --join, --cluster names this node alone"],
    [[...serve({ "--cluster": "n4=127.0.0.1:7104" }), "--join"], "--id n1 is not in --cluster"],
    [[...serve({}), "--join=yes"], "--join takes no value"],
    [serve({ "--journal": "~/n1.journal" }), "in --journal ~/n1.journal: write the whole path"],
    [["start", "--http-port", "0x10"], "--http-port is a port up to 65533, not 0x10"],
    [["start", "--http-port", "7103"], "need three ports each"]
  ]
  it.each(wrong)("%j is refused: %s", (args, sentence) => {
    assert.include(Object(Flags.parse(args)).failure, sentence)
  })

  it.live("a mistake in it ends the program with 2 and a line on stderr", () =>
    Effect.gen(function*() {
      assert.strictEqual(yield* refusal(...serve({ "--id": "n4" })), "--id n4 is not in --cluster\n")
      assert.strictEqual(yield* refusal("serve", "--frobnicate"), "--frobnicate is no flag of this command\n")
    }))
})

/** What one node needs, on ports that are free. */
const alone = Effect.gen(function*() {
  const directory = yield* Program.temporaryDirectory
  const [raft = 0, http = 0] = yield* freePorts(2)
  return {
    http: `127.0.0.1:${http}`,
    flags: { "--data": join(directory, "n1"), "--http": `127.0.0.1:${http}`, "--cluster": `n1=127.0.0.1:${raft}` }
  }
})

const untilHealthy = (http: string) => until(request(http, "GET", "/health"), ({ status }) => status === 200)

/**
 * Why the node does not start: the program without a process of its own, for to start one costs more than the question.
 */
const refused = (changes: Readonly<Record<string, string>>) =>
  Effect.gen(function*() {
    const command = Result.getOrThrow(Flags.parse(serve(changes)))
    if (command._tag !== "Serve") return yield* Effect.die("this serves")
    const { code, line } = yield* Effect.flip(Serve.serve(command))
    assert.strictEqual(code, 2)
    return line
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None"))

describe("a node as a process", () => {
  it.live("keeps what it acknowledged when it is killed, and stops with 0 when it is told to", () =>
    Effect.gen(function*() {
      const { flags, http } = yield* alone
      const first = yield* Program.run(...serve(flags))
      yield* untilHealthy(http)
      yield* ask(http, "PUT", "/kv/a", "1")
      const before = yield* ask(http, "GET", "/kv/a")
      first.process.kill("SIGKILL")
      yield* first.ended

      const second = yield* Program.run(...serve(flags))
      yield* untilHealthy(http)

      assert.strictEqual(before[0], 200)
      assert.deepStrictEqual(yield* ask(http, "GET", "/kv/a"), before)
      second.process.kill("SIGTERM")
      assert.deepStrictEqual([yield* second.ended, withoutBusyWarnings(second.stderr())], [0, ""])
    }))

  it.live("ends what is under way when it is stopped, and tells no client that its disk has failed", () =>
    Effect.gen(function*() {
      const { flags, http } = yield* alone
      const node = yield* Program.run(...serve(flags))
      yield* untilHealthy(http)
      let written = 0
      const client = (name: number) =>
        Effect.gen(function*() {
          const statuses = new Set<number>()
          for (let turn = 0; node.process.exitCode === null; turn++) {
            const answer = yield* Effect.option(request(http, "PUT", `/kv/${name}-${turn}`, { body: "x" }))
            if (Option.isNone(answer)) break
            statuses.add(answer.value.status)
            if (++written === 200) node.process.kill("SIGTERM")
          }
          return [...statuses]
        })

      const statuses = yield* Effect.forEach([1, 2, 3, 4], client, { concurrency: "unbounded" })

      assert.deepStrictEqual([yield* node.ended, withoutBusyWarnings(node.stderr())], [0, ""])
      assert.notInclude(statuses.flat(), 500)
    }))

  it.live("is not started on the other kind of storage, beside its data", () =>
    Effect.gen(function*() {
      const { flags, http } = yield* alone
      const node = yield* Effect.forkChild(refused({ ...flags, "--storage": "sqlite" }))
      yield* untilHealthy(http)
      yield* Fiber.interrupt(node)

      assert.include(yield* refused(flags), "start the node with --storage sqlite")
    }))

  it.live("does not start on a disk that another process works on", () =>
    Effect.gen(function*() {
      const { flags, http } = yield* alone
      yield* Program.run(...serve(flags))
      yield* untilHealthy(http)
      const { flags: { "--cluster": cluster, "--http": elsewhere } } = yield* alone

      const line = yield* refusal(...serve({ ...flags, "--http": elsewhere, "--cluster": cluster }))

      assert.include(line, "in use by another process")
    }))
})

describe("clients that open more connections than the process may have", () => {
  /** Connects, and sends nothing. */
  const idle = (at: string) =>
    Effect.acquireRelease(
      Effect.callback<Socket>((resume) => {
        const [host = "", port = ""] = at.split(":")
        const socket = connect({ host, port: Number(port) }, () => resume(Effect.succeed(socket)))
        socket.on("error", () => resume(Effect.succeed(socket)))
      }),
      (socket) => Effect.sync(() => socket.destroy())
    )

  it.live("are turned away, and the node goes on", () =>
    Effect.gen(function*() {
      const { flags, http } = yield* alone
      yield* Program.runWithFiles(128, ...serve(flags))
      yield* untilHealthy(http)
      const [first] = yield* Effect.forEach(Array.from({ length: 200 }), () => idle(http))

      const snapshot = `POST /admin/snapshot HTTP/1.1\r\nHost: ${http}\r\nContent-Length: 0\r\n\r\n`
      const write = `PUT /kv/a HTTP/1.1\r\nHost: ${http}\r\nConnection: close\r\nContent-Length: 1\r\n\r\nx`
      first?.write(snapshot + write)
      const answers = yield* Effect.promise(async () => `${Buffer.concat(await first?.toArray() ?? [])}`)

      assert.lengthOf(answers.match(/HTTP\/1.1 200/g) ?? [], 2, answers)
    }))

  it("are as many as leave room for the disk and the other nodes", () => {
    assert.deepStrictEqual([65, 128, 1024, 4096, 1e6].map(Capacity.of), [1, 64, 768, 3072, 4096])
  })
})

describe("a node that cannot work where it is told to", () => {
  it.live("says which address is in use, or which directory it cannot have", () =>
    Effect.gen(function*() {
      const { flags } = yield* alone
      const taken = `127.0.0.1:${yield* Program.takePort}`

      assert.include(yield* refused({ ...flags, "--http": taken }), `${taken} is in use`)
      assert.include(yield* refused({ ...flags, "--cluster": `n1=${taken}` }), `${taken} is in use`)
      assert.include(yield* refused({ ...flags, "--data": "/dev/null/n1" }), "/dev/null/n1")
      for (const storage of ["file", "sqlite"]) {
        assert.include(yield* refused({ ...flags, "--data": "~/kv", "--storage": storage }), "write the whole path")
      }
      assert.isFalse(existsSync("~"))
    }))

  it.live("says it in the log if that is JSON, also where Docker has left the quotes around the word", () =>
    Effect.gen(function*() {
      for (const format of ["json", `"json"`]) {
        const program = yield* Program.runWith(`LOG_FORMAT=${format}`, "serve")
        assert.strictEqual(yield* program.ended, 2)
        for (const line of program.stderr().trim().split("\n")) assert.isString(JSON.parse(line).message)
      }
    }))

  it.live("says that the file of its secret is none", () =>
    Effect.gen(function*() {
      const { flags } = yield* alone
      const file = join(yield* Program.temporaryDirectory, "secret")

      assert.include(yield* refused({ ...flags, "--secret-file": file }), "no such file")
      writeFileSync(file, "\r\n")
      assert.include(yield* refused({ ...flags, "--secret-file": file }), "RAFT_TCP_secret is empty")
      writeFileSync(file, "drawn by lot, not thought of", "utf16le")
      assert.include(yield* refused({ ...flags, "--secret-file": file }), "is no text in UTF-8")
    }))

  it.live("says whose disk it was given", () =>
    Effect.gen(function*() {
      const { flags, http } = yield* alone
      const node = yield* Effect.forkChild(refused(flags))
      yield* untilHealthy(http)
      yield* Fiber.interrupt(node)
      const [raft = 0] = yield* freePorts(1)

      const other = yield* refused({ ...flags, "--name": "shop" })
      const second = yield* refused({ ...flags, "--id": "n2", "--cluster": `n2=127.0.0.1:${raft}` })

      assert.include(other, "belongs to node n1 of cluster kv, ")
      assert.include(second, "belongs to node n1 of cluster")
    }))

  it.live("keeps its data and its members when it is started with others, and says so", () =>
    Effect.gen(function*() {
      const { flags, http } = yield* alone
      const [raft = 0] = yield* freePorts(1)
      const first = yield* Program.run(...serve(flags))
      yield* untilHealthy(http)
      yield* ask(http, "PUT", "/kv/a", "1")
      first.process.kill("SIGTERM")
      yield* first.ended

      const members = `${flags["--cluster"]},n2=127.0.0.1:${raft}`
      const second = yield* Program.run(...serve({ ...flags, "--cluster": members }))
      yield* untilHealthy(http)

      assert.strictEqual((yield* ask(http, "GET", "/kv/a"))[0], 200)
      assert.match(second.stderr(), /WARN.*bootstrap has no effect.*n2 at 127/)
    }))
})

describe("start", () => {
  it.live("runs three nodes, prints what works, and leaves nothing running", () =>
    Effect.gen(function*() {
      const directory = yield* Program.temporaryDirectory
      const [port = 0] = yield* freePorts(6)
      const args = ["start", "--data", directory, "--raft-port", String(port), "--http-port", String(port + 3)]
      const program = yield* Program.runSources(...args)
      yield* until(Effect.sync(program.stdout), (text) => text.includes("Ctrl-C"))
      const [url = ""] = /http:\/\/\S+\/kv\/greeting/.exec(program.stdout()) ?? []
      const { host, pathname } = new URL(url)

      assert.strictEqual((yield* ask(host, "PUT", pathname, "hello"))[0], 200)
      assert.lengthOf(program.stdout().match(/^ {2}curl .*$/gm) ?? [], 3)
      const [, page = ""] = /^ {2}http:\/\/(\S+)\/$/m.exec(program.stdout()) ?? []
      assert.strictEqual((yield* request(page, "GET", "/")).status, 200)
      assert.strictEqual((yield* refusal(...args)).split("\n").length, 2)

      program.process.kill("SIGINT")
      assert.deepStrictEqual([yield* program.ended, withoutBusyWarnings(program.stderr())], [0, ""])
      for (const place of [3, 4, 5]) {
        const answer = yield* Effect.exit(request(`127.0.0.1:${port + place}`, "GET", "/health"))
        assert.strictEqual(answer._tag, "Failure")
      }
    }))
})
