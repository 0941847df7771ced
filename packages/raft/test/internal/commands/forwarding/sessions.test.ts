import { assert, describe, it } from "@effect/vitest"
import { Exit } from "effect"
import type { ForwardingMessage } from "../../../../src/internal/commands/forwarding/forwardingMessages.ts"
import { type CommandRequest, type Outcome, Sessions } from "../../../../src/internal/commands/forwarding/sessions.ts"
import { maxSessions, SessionTable } from "../../../../src/internal/commands/sessions/sessionTable.ts"
import { collectGarbage } from "../../../fixtures/collectGarbage.ts"

const key = Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8)
const command = Uint8Array.of(9)

/** A member whose session table has one client session. */
const make = () => {
  const sent: Array<ForwardingMessage> = []
  const sessionTable = new SessionTable()
  sessionTable.admit(1, { key })
  const sessions = new Sessions({
    sessionTable,
    generateKey: () => key,
    send: (_, message) => sent.push(message) > 0,
    retransmitTimeout: 20,
    maxMessageBytes: 1000,
    maxEntriesPerMessage: 100
  })
  const submit = (request: Partial<CommandRequest> & Pick<CommandRequest, "first">, outcomes: Array<Outcome>) =>
    sessions.submit({ key, session: 1, commands: [command], ...request }, (_, outcome) => outcomes.push(outcome))
  /** Simulates committing and applying this command. */
  const apply = (number: number) => {
    sessionTable.admit(number + 1, { numbered: { session: 1, number }, command })
    sessions.applied({ session: 1, number, index: 1 }, [number])
    sessions.release(false)
  }
  return { apply, sessionTable, sent, sessions, submit }
}

const target = { id: "n1", term: 1 }

describe("a member", () => {
  it("resends commands to the leader until it has their replies", () => {
    const { apply, sent, sessions, submit } = make()
    const outcomes: Array<Outcome> = []
    submit({ first: 1 }, outcomes)
    for (const term of [1, 2]) {
      sessions.flush(0, { id: "n1", term })
      assert.deepInclude(sent.pop(), { _tag: "Commands", session: 1, first: 1, last: 1 })
    }
    apply(1)
    assert.deepStrictEqual(outcomes, [Exit.succeed(1)])
  })

  it("opens a client's session, and then sends its commands immediately", () => {
    const { sessionTable, sent, sessions, submit } = make()
    const own = Uint8Array.of(2, 2, 3, 4, 5, 6, 7, 8)
    const outcomes: Array<Outcome> = []
    submit({ key: own, session: undefined, first: 1 }, outcomes)
    sessions.flush(0, target)
    assert.deepStrictEqual(sent.splice(0), [{ _tag: "Open", key: own }])
    sessionTable.admit(2, { key: own })
    assert.isTrue(sessions.release(false))
    sessions.flush(0, target)
    assert.deepInclude(sent.pop(), { _tag: "Commands", session: 2, first: 1, last: 1 })
    sessionTable.admit(3, { numbered: { session: 2, number: 1 }, command })
    sessions.applied({ session: 2, number: 1, index: 1 }, ["done"])
    assert.deepStrictEqual(outcomes, [Exit.succeed("done")])
  })

  it("does not treat a command as cancelled if another member sent it before the session was known", () => {
    const { sessionTable, sessions, submit } = make()
    const own = Uint8Array.of(2, 2, 3, 4, 5, 6, 7, 8)
    const outcomes: Array<Outcome> = []
    submit({ key: own, session: undefined, first: 1, commands: [command, command] }, outcomes)
    sessions.flush(0, target)
    sessionTable.admit(2, { key: own })
    sessionTable.admit(3, { numbered: { session: 2, number: 1 }, command })
    sessions.applied({ session: 2, number: 1, index: 1 }, ["done"])
    sessions.release(false)
    sessions.flush(1, target)
    assert.deepStrictEqual(outcomes, [Exit.succeed("done")])
    sessionTable.admit(4, { numbered: { session: 2, number: 2 }, command })
    sessions.applied({ session: 2, number: 2, index: 1 }, ["as well"])
    sessions.release(false)
    assert.deepStrictEqual(outcomes, [Exit.succeed("done"), Exit.succeed("as well")])
  })

  it("notifies a client without commands once when its session is open", () => {
    const { sessionTable, sessions, submit } = make()
    const own = Uint8Array.of(2, 2, 3, 4, 5, 6, 7, 8)
    let opened = 0
    const open = () => submit({ key: own, session: undefined, first: 1, commands: [], opened: () => opened++ }, [])
    open()
    sessions.flush(0, target)
    assert.strictEqual(opened, 0)
    sessionTable.admit(2, { key: own })
    for (const now of [20, 60]) sessions.flush(now, target)
    assert.strictEqual(opened, 1)
    open()
    assert.strictEqual(opened, 2)
  })

  it("resends commands that the leader requests", () => {
    const { sent, sessions, submit } = make()
    submit({ first: 1 }, [])
    sessions.flush(0, target)
    const message = sent.pop()
    const round = message?._tag === "Commands" ? message.round : assert.fail("nothing was sent")
    sessions.onResponse("n1", 0, { _tag: "Wanted", session: 1, round, next: 1, pause: 0 })
    sessions.flush(0, target)
    assert.deepInclude(sent.pop(), { _tag: "Commands", session: 1, first: 1, last: 1 })
  })

  it("ignores a request whose key does not match its session", () => {
    const { submit } = make()
    assert.isUndefined(submit({ key: key.toReversed(), first: 1 }, []))
    assert.isUndefined(submit({ session: 2, first: 1 }, []))
  })

  it("retransmits unacknowledged commands, and is idle once the leader has acknowledged them", () => {
    const { sent, sessions, submit } = make()
    submit({ first: 1 }, [])
    sessions.flush(0, target)
    submit({ first: 2 }, [])
    for (const now of [10, 19]) sessions.flush(now, target)
    assert.deepStrictEqual([sent.length, sessions.hasWork, sessions.deadline], [2, false, 20])
    sessions.flush(20, target)
    for (const message of sent.splice(0)) {
      const round = message._tag === "Commands" ? message.round : assert.fail("expected a Commands message")
      sessions.onResponse("n1", 21, { _tag: "Taken", session: 1, round, next: 3 })
    }
    for (const now of [21, 30]) sessions.flush(now, target)
    assert.deepStrictEqual([sent, sessions.deadline], [[], Number.POSITIVE_INFINITY])
  })

  it("skips the sequence number of an invalid command, including on a retry", () => {
    const { apply, sessionTable, sent, sessions, submit } = make()
    const outcomes: Array<Outcome> = []
    submit({ first: 1, commands: [undefined, command] }, outcomes)
    sessions.flush(0, target)
    assert.deepInclude(sent.pop(), { _tag: "Commands", session: 1, first: 1, last: 2 })
    sessionTable.admit(2, { numbered: { session: 1, number: 1 }, isCancelled: true })
    apply(2)
    submit({ first: 1, commands: [undefined, command, command] }, outcomes)
    sessions.flush(0, target)
    assert.deepInclude(sent.pop(), { _tag: "Commands", session: 1, first: 3, last: 3 })
    assert.deepStrictEqual(outcomes, [Exit.succeed(2), Exit.succeed(2)])
  })

  it("reports whether a command that it rejects was already accepted by another member", () => {
    for (const wasApplied of [true, false]) {
      const { apply, sessionTable, sent, sessions, submit } = make()
      const outcomes: Array<Outcome> = []
      submit({ first: 1, commands: [undefined], isInDoubt: true }, outcomes)
      sessions.flush(0, target)
      // From then on, no command can be applied under this sequence number.
      assert.deepInclude(sent.pop(), { _tag: "Commands", first: 1, last: 1 })
      if (wasApplied) apply(1)
      else {
        sessionTable.admit(2, { numbered: { session: 1, number: 1 }, isCancelled: true })
        assert.deepStrictEqual(outcomes, [])
        sessions.release(false)
      }
      assert.match(JSON.stringify(outcomes), wasApplied ? /"value":1/ : /Busy/)
    }
  })

  it("reports the cancellation again when the client retries", () => {
    const { sessionTable, submit } = make()
    const outcomes: Array<Outcome> = []
    sessionTable.admit(2, { numbered: { session: 1, number: 2 }, isCancelled: true })
    submit({ first: 1, commands: [command, undefined], isInDoubt: true }, outcomes)
    assert.match(JSON.stringify(outcomes), /Busy.*Busy/)
    // A node restored from a snapshot does not have that information.
    sessionTable.restore(sessionTable.save())
    submit({ first: 1, commands: [undefined], isInDoubt: true }, outcomes)
    assert.isUndefined(outcomes[2])
  })

  it("reports Unknown after a snapshot, but returns the replies of commands that it applied itself", () => {
    const { apply, sessionTable, sessions, submit } = make()
    const outcomes: Array<Outcome> = []
    apply(1)
    submit({ first: 1, commands: [undefined, undefined], isInDoubt: true }, outcomes)
    sessionTable.admit(3, { numbered: { session: 1, number: 2 }, command })
    sessions.release(true)
    assert.match(JSON.stringify(outcomes), /"value":1.*Unknown/)
  })

  it("opens a new session if its own session was evicted, and loses no command", () => {
    const { sessionTable, sent, sessions } = make()
    const outcomes: Array<Outcome> = []
    const push = () => sessions.push({ payload: command, isSent: false, receiver: (exit) => outcomes.push(exit) })
    push()
    sessions.flush(0, target)
    sessionTable.admit(2, { numbered: { session: 1, number: 1 }, command })
    sessions.applied({ session: 1, number: 1, index: 1 }, [1])
    sessions.release(false)
    // Meanwhile this node is the leader and forwards nothing, and many other sessions evict its session.
    sessions.flush(1, target)
    sessionTable.restore(undefined)
    sent.length = 0
    push()
    sessions.flush(2, target)
    assert.deepStrictEqual(sent.splice(0), [{ _tag: "Open", key }])
    sessionTable.admit(9, { key })
    sessions.release(false)
    sessions.flush(3, target)
    assert.deepInclude(sent.pop(), { _tag: "Commands", session: 9, first: 1 })
    sessions.applied({ session: 9, number: 1, index: 1 }, [2])
    assert.deepStrictEqual(outcomes, [Exit.succeed(1), Exit.succeed(2)])
  })

  it("does not move a client's command to a new session, because another member may have sent it", () => {
    const { sessionTable, sent, sessions, submit } = make()
    const outcomes: Array<Outcome> = []
    submit({ first: 1 }, outcomes)
    sessionTable.restore(undefined)
    sessions.release(true)
    sessionTable.admit(9, { key })
    sessions.flush(0, target)
    assert.deepStrictEqual(sent, [])
    assert.match(outcomes.join(), /Unknown/)
  })

  it("fails a command with Busy if the leader cancelled it", () => {
    const { sessionTable, sessions } = make()
    const outcomes: Array<Outcome> = []
    sessions.push({ payload: command, isSent: false, receiver: (exit) => outcomes.push(exit) })
    sessions.flush(0, target)
    sessionTable.admit(2, { numbered: { session: 1, number: 1 }, isCancelled: true })
    sessions.release(false)
    assert.match(JSON.stringify(outcomes), /Busy/)
  })

  it("fails a request whose command the client cancelled with a later request", () => {
    const { apply, sessionTable, submit } = make()
    const [early, late]: [Array<Outcome>, Array<Outcome>] = [[], []]
    submit({ first: 1 }, early)
    submit({ first: 3 }, late)
    sessionTable.admit(2, { numbered: { session: 1, number: 2 }, isCancelled: true })
    apply(3)
    assert.deepStrictEqual([early.map((outcome) => outcome?._tag), late], [["Failure"], [Exit.succeed(3)]])
  })

  it("fails requests whose replies are hidden by a snapshot", () => {
    const { sessionTable, sessions, submit } = make()
    const outcomes: Array<Outcome> = []
    submit({ first: 1 }, outcomes)
    sessions.flush(0, target)
    sessionTable.admit(2, { numbered: { session: 1, number: 1 }, command })
    sessions.release(true)
    assert.deepStrictEqual(outcomes.map((outcome) => outcome?._tag), ["Failure"])
  })

  it("returns the reply of a command that was applied through another member", () => {
    const { apply, sent, sessions, submit } = make()
    const outcomes: Array<Outcome> = []
    submit({ first: 1, commands: [command, command] }, outcomes)
    apply(1)
    assert.deepStrictEqual(outcomes, [Exit.succeed(1)])
    sessions.flush(0, target)
    assert.deepInclude(sent.pop(), { _tag: "Commands", session: 1, first: 2, last: 2 })
  })

  it("returns the reply of each retried command, whether or not it was already applied", () => {
    const { apply, sessions, submit } = make()
    apply(1)
    const outcomes: Array<Outcome> = []
    submit({ first: 1, commands: [command, command, command] }, outcomes)
    sessions.flush(0, target)
    apply(2)
    apply(3)
    assert.deepStrictEqual(outcomes, [1, 2, 3].map(Exit.succeed))
  })

  it("returns the matching reply to each of a client's two requests", () => {
    const { apply, sessions, submit } = make()
    const [first, second]: [Array<Outcome>, Array<Outcome>] = [[], []]
    submit({ first: 1 }, first)
    submit({ first: 2 }, second)
    sessions.flush(0, target)
    apply(1)
    apply(2)
    assert.deepStrictEqual([first, second], [[Exit.succeed(1)], [Exit.succeed(2)]])
  })

  it("retains no memory for disconnected clients", () => {
    const { sessionTable, sessions, submit } = make()
    let newest = 1
    const churnClients = (count: number): void => {
      for (const end = newest + count; newest < end;) {
        const own = new Uint8Array(8).fill(1)
        new DataView(own.buffer).setUint32(4, ++newest)
        sessionTable.admit(newest, { key: own })
        submit({ key: own, session: newest, first: 1 }, [])?.()
      }
    }
    // This fills the session table, so it does not grow afterwards.
    churnClients(maxSessions)
    collectGarbage()
    const before = process.memoryUsage().heapUsed
    churnClients(10_000)
    collectGarbage()
    assert.isBelow(process.memoryUsage().heapUsed - before, 512 * 1024)
    assert.isTrue(sessions.isIdle)
  })

  it("retains no commands of a single client once it has their replies", () => {
    const { sessionTable, sessions } = make()
    let newest = 0
    const run = (count: number): void => {
      for (const end = newest + count; newest < end;) {
        const number = ++newest
        const cancel = sessions.submit(
          { key, session: 1, first: number, commands: [new Uint8Array(1000)] },
          () => cancel?.()
        )
        sessionTable.admit(number + 1, { numbered: { session: 1, number }, command })
        sessions.applied({ session: 1, number, index: 1 }, [number])
        assert.isTrue(sessions.isIdle)
      }
    }
    run(1000)
    collectGarbage()
    const before = process.memoryUsage().heapUsed
    run(5000)
    collectGarbage()
    assert.isBelow(process.memoryUsage().heapUsed - before, 1024 * 1024)
  })

  it("stops sending the commands of a disconnected client", () => {
    const { apply, sent, sessions, submit } = make()
    const outcomes: Array<Outcome> = []
    submit({ first: 1 }, outcomes)?.()
    sessions.flush(0, { id: "n1", term: 1 })
    assert.deepStrictEqual(sent, [])

    const cancel = submit({ first: 1 }, outcomes)
    sessions.flush(0, { id: "n1", term: 1 })
    assert.strictEqual(sessions.deadline, 20)
    cancel?.()
    apply(1)
    assert.deepStrictEqual(outcomes, [])
    sessions.flush(20, { id: "n1", term: 1 })
    assert.strictEqual(sessions.deadline, Number.POSITIVE_INFINITY)
  })

  it("clears its retransmit deadline when a client disconnects", () => {
    const { sessions, submit } = make()
    const cancel = submit({ first: 1 }, [])
    sessions.flush(0, { id: "n1", term: 1 })
    assert.strictEqual(sessions.deadline, 20)
    cancel?.()
    assert.strictEqual(sessions.deadline, Number.POSITIVE_INFINITY)
  })

  it("caches the latest replies for clients that retry", () => {
    const { apply, submit } = make()
    for (let number = 1; number <= 600; number++) apply(number)
    const outcomes: Array<Outcome> = []
    for (const first of [1, 280, 345, 600]) submit({ first }, outcomes)
    assert.deepStrictEqual(outcomes, [undefined, undefined, Exit.succeed(345), Exit.succeed(600)])
  })

  it("caches at most 64 MiB of replies, and evicts those of inactive clients first", () => {
    const { sessionTable, sessions, submit } = make()
    const report = "x".repeat(1024 * 1024)
    const keyOf = (client: number) => Uint8Array.of(1, 0, 0, 0, 0, 0, 0, client)
    for (let client = 2; client <= 71; client++) {
      sessionTable.admit(client, { key: keyOf(client) })
      sessionTable.admit(100 + client, { numbered: { session: client, number: 1 }, command })
      sessions.applied({ session: client, number: 1, index: 1 }, [report])
    }
    const outcomes: Array<Outcome> = []
    for (const client of [2, 8, 9, 71]) submit({ key: keyOf(client), session: client, first: 1 }, outcomes)
    assert.deepStrictEqual(outcomes, [undefined, undefined, Exit.succeed(report), Exit.succeed(report)])
  })

  it("evicts the replies that a client has acknowledged", () => {
    const { apply, submit } = make()
    for (const number of [1, 2, 3]) apply(number)
    const outcomes: Array<Outcome> = []
    for (const first of [2, 1, 3]) submit({ first }, outcomes)
    assert.deepStrictEqual(outcomes, [Exit.succeed(2), undefined, Exit.succeed(3)])
  })

  it("caches no replies for nodes, because a node never retries through another member", () => {
    const { sessionTable, sessions, submit } = make()
    const node = Uint8Array.of(0, 2, 3, 4, 5, 6, 7, 8)
    sessionTable.admit(2, { key: node })
    sessionTable.admit(3, { numbered: { session: 2, number: 1 }, command })
    sessions.applied({ session: 2, number: 1, index: 1 }, [1])
    const outcomes: Array<Outcome> = []
    submit({ key: node, session: 2, first: 1 }, outcomes)
    assert.deepStrictEqual(outcomes, [undefined])
  })

  it("caches a bounded number of replies across all clients", () => {
    const sessionTable = new SessionTable()
    const options = {
      sessionTable,
      generateKey: () => key,
      send: () => true,
      retransmitTimeout: 20,
      maxMessageBytes: 1000,
      maxEntriesPerMessage: 100
    }
    const sessions = new Sessions(options)
    const keyOf = (client: number) => Uint8Array.of(1, 0, 0, 0, 0, 0, client >> 8, client & 255)
    const apply = (client: number, number: number) => {
      sessionTable.admit(1000, { numbered: { session: client, number }, command })
      sessions.applied({ session: client, number, index: 1 }, [number])
    }
    for (let client = 1; client <= 100; client++) {
      sessionTable.admit(client, { key: keyOf(client) })
      for (let number = 1; number <= 200; number++) apply(client, number)
      if (client === 50) apply(2, 201)
    }
    const replyOf = (client: number) => {
      const outcomes: Array<Outcome> = []
      const batch = { key: keyOf(client), session: client, first: 200, commands: [command] }
      sessions.submit(batch, (_, outcome) => outcomes.push(outcome))?.()
      return outcomes[0]
    }
    const expected = [undefined, Exit.succeed(200), undefined, Exit.succeed(200), Exit.succeed(200)]
    assert.deepStrictEqual([1, 2, 19, 20, 100].map(replyOf), expected)
  })
})
