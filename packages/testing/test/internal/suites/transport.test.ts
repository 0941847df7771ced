import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { MemoryNetwork } from "effect-raft"
import type { Connection, Envelope, Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import { clusterIdCases } from "../../../src/internal/suites/transport/clusterId.ts"
import type { Declare } from "../../../src/internal/suites/transport/declareCase.ts"
import { moves } from "../../../src/internal/suites/transport/moves.ts"
import { ownership } from "../../../src/internal/suites/transport/ownership.ts"
import { handshakes } from "../../../src/internal/suites/transport/peers.ts"
import { Stage } from "../../../src/Stage.ts"
import { makeLender } from "./lender.ts"

/** What one node's transport does differently from `MemoryNetwork`. */
type Change = (lend: ReturnType<typeof makeLender>) => {
  readonly receive?: (envelope: Envelope) => Envelope
  readonly connection?: (connection: Connection) => Partial<Connection>
}

const stageWith = (change: Change) => {
  const network = MemoryNetwork.make()
  const join: Transport["Service"]["join"] = (self, deliver) => {
    const { connection, receive = (envelope) => envelope } = change(makeLender())
    return Effect.map(
      network.join(self, (envelope, ...sender) => deliver(receive(envelope), ...sender)),
      (joined) => ({ ...joined, ...connection?.(joined) })
    )
  }
  return new Stage((address) => Effect.succeed({ transport: { join }, address }))
}

/** Runs the cases in virtual time, and returns their failures and skips. */
const findingsOf = Effect.fnUntraced(function*(cases: (on: Declare) => void, change: Change) {
  const findings: Array<string> = []
  const runs: Array<Effect.Effect<unknown, unknown>> = []
  cases((_rule, _title, body) => {
    const run = Effect.scoped(body(stageWith(change), (feature) => void findings.push(`lacks ${feature}`)))
    runs.push(Effect.catchDefect(run, (defect) => Effect.sync(() => findings.push(String(defect)))))
  })
  const running = yield* Effect.forkChild(Effect.all(runs))
  while (running.pollUnsafe() === undefined) yield* TestClock.adjust(100)
  yield* Fiber.join(running)
  return findings
})

const finds = (title: string, cases: (on: Declare) => void, expected: ReadonlyArray<string>, change: Change) =>
  it.effect(`${title}`, () =>
    Effect.map(findingsOf(cases, change), (findings) => {
      assert.lengthOf(findings, expected.length, findings.join("\n"))
      for (const [index, part] of expected.entries()) assert.include(findings[index], part)
    }))

/** A node listens at the address that equals its ID. */
const isReachable = ({ address, id }: { id: string; address: string }) => address === id

describe("the transport suite", () => {
  finds("rejects entries in a reused buffer", ownership, ["changed after `receive`"], (lend) => ({
    receive: ({ entries, ...rest }) => ({ ...rest, entries: entries && { ...entries, bytes: lend(entries.bytes) } })
  }))

  finds("rejects chunks in a reused buffer", ownership, ["changed after `receive`"], (lend) => ({
    receive: (envelope) => ({ ...envelope, chunk: envelope.chunk && lend(envelope.chunk) })
  }))

  finds("rejects notes in a reused buffer", ownership, ["a note changed"], (lend) => ({
    connection: ({ notes }) => ({
      notes: { ...notes!, listen: (receive) => notes!.listen((note, ...sender) => receive(lend(note), ...sender)) }
    })
  }))

  finds("rejects a `send` that changes its entries", ownership, ["changed after `send`"], () => ({
    connection: ({ send }) => ({
      send: (to, envelope) => {
        const isSent = send(to, structuredClone(envelope))
        envelope.entries?.bytes.fill(0)
        return isSent
      }
    })
  }))

  finds("rejects a transport that keeps each member's first address", moves, ["a → b", "lacks fallbacks"], () => ({
    connection: ({ setMembers }) => {
      const first = new Map<string, string>()
      return {
        setMembers: (members) => {
          for (const { address, id } of members) if (!first.has(id)) first.set(id, address)
          return setMembers(members.filter(({ id }) => first.get(id) === id))
        }
      }
    }
  }))

  finds("only warns of a transport that ignores `fallbacks`", moves, ["lacks fallbacks"], () => ({
    connection: ({ setMembers }) => ({ setMembers: (members) => setMembers(members.filter(isReachable)) })
  }))

  finds("accepts a transport that follows addresses and `fallbacks`", moves, [], () => ({
    connection: ({ setMembers }) => ({
      setMembers: (members, fallbacks = []) => setMembers([...members, ...fallbacks].filter(isReachable))
    })
  }))

  finds("accepts `Buffer`s, undefined fields and an empty chunk", ownership, [], () => ({
    receive: ({ chunk, entries, message }) => ({
      message: message._tag === "RequestRead" ? { isOptimistic: undefined, ...message } : message,
      entries: entries && { ...entries, bytes: Buffer.from(entries.bytes) },
      chunk: message._tag === "InstallSnapshot" ? Buffer.from(chunk ?? []) : undefined
    })
  }))

  for (const cases of [handshakes, clusterIdCases]) {
    finds(`accepts peers with an undefined \`past\` and fields of their own in ${cases.name}`, cases, [], () => ({
      connection: ({ peers }) => ({
        peers: Effect.map(
          peers,
          (all) => all.map(({ past, ...peer }) => ({ ...peer, past: past && { ...past, age: 1 }, socket: 1 }))
        )
      })
    }))
  }
})
