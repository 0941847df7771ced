import { assert, describe, it } from "@effect/vitest"
import { Exit } from "effect"
import type { ForwardingMessage } from "../src/internal/commands/forwarding/forwardingMessages.ts"
import { type CommandRequest, type Outcome, Sessions } from "../src/internal/commands/sessions/sessions.ts"
import { maxSessions, SessionTable } from "../src/internal/commands/sessions/sessionTable.ts"
import { collectGarbage } from "./collectGarbage.ts"

const key = Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8)
const command = Uint8Array.of(9)

/** A member whose sessionTable has one session of a client. */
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
  const submit = (request: Partial<CommandRequest> & Pick<CommandRequest, "first">, told: Array<Outcome>) =>
    sessions.submit({ key, session: 1, commands: [command], ...request }, (_, outcome) => told.push(outcome))
  /** The log has this command, and the state machine applies it. */
  const apply = (number: number) => {
    sessionTable.admit(number + 1, { numbered: { session: 1, number }, command })
    sessions.applied({ session: 1, number, index: 1 }, [number])
    sessions.release(false)
  }
  return { apply, sessionTable, sent, sessions, submit }
}

const target = { id: "n1", term: 1 }

describe("a member", () => {
  it("sends commands to the leader until it has their replies", () => {
    const { apply, sent, sessions, submit } = make()
    const told: Array<Outcome> = []
    submit({ first: 1 }, told)
    for (const term of [1, 2]) {
      sessions.flush(0, { id: "n1", term })
      assert.deepInclude(sent.pop(), { _tag: "Commands", session: 1, first: 1, last: 1 })
    }
    apply(1)
    assert.deepStrictEqual(told, [Exit.succeed(1)])
  })

  it("opens a client's session, and then sends its commands at once", () => {
    const { sessionTable, sent, sessions, submit } = make()
    const own = Uint8Array.of(2, 2, 3, 4, 5, 6, 7, 8)
    const told: Array<Outcome> = []
    submit({ key: own, session: undefined, first: 1 }, told)
    sessions.flush(0, target)
    assert.deepStrictEqual(sent.splice(0), [{ _tag: "Open", key: own }])
    sessionTable.admit(2, { key: own })
    assert.isTrue(sessions.release(false))
    sessions.flush(0, target)
    assert.deepInclude(sent.pop(), { _tag: "Commands", session: 2, first: 1, last: 1 })
    sessionTable.admit(3, { numbered: { session: 2, number: 1 }, command })
    sessions.applied({ session: 2, number: 1, index: 1 }, ["done"])
    assert.deepStrictEqual(told, [Exit.succeed("done")])
  })

  it("does not take a command for withdrawn that another member has sent before the session was known", () => {
    const { sessionTable, sessions, submit } = make()
    const own = Uint8Array.of(2, 2, 3, 4, 5, 6, 7, 8)
    const told: Array<Outcome> = []
    submit({ key: own, session: undefined, first: 1, commands: [command, command] }, told)
    sessions.flush(0, target)
    sessionTable.admit(2, { key: own })
    sessionTable.admit(3, { numbered: { session: 2, number: 1 }, command })
    sessions.applied({ session: 2, number: 1, index: 1 }, ["done"])
    sessions.release(false)
    sessions.flush(1, target)
    assert.deepStrictEqual(told, [Exit.succeed("done")])
    sessionTable.admit(4, { numbered: { session: 2, number: 2 }, command })
    sessions.applied({ session: 2, number: 2, index: 1 }, ["as well"])
    sessions.release(false)
    assert.deepStrictEqual(told, [Exit.succeed("done"), Exit.succeed("as well")])
  })

  it("tells a client that sends no command yet once when its session is open", () => {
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

  it("sends commands again that the leader wants", () => {
    const { sent, sessions, submit } = make()
    submit({ first: 1 }, [])
    sessions.flush(0, target)
    const message = sent.pop()
    const round = message?._tag === "Commands" ? message.round : assert.fail("nothing was sent")
    sessions.onResponse("n1", 0, { _tag: "Wanted", session: 1, round, next: 1, pause: 0 })
    sessions.flush(0, target)
    assert.deepInclude(sent.pop(), { _tag: "Commands", session: 1, first: 1, last: 1 })
  })

  it("knows nothing of a session whose key a client does not have", () => {
    const { submit } = make()
    assert.isUndefined(submit({ key: key.toReversed(), first: 1 }, []))
    assert.isUndefined(submit({ session: 2, first: 1 }, []))
  })

  it("repeats what the leader may not have heard, and rests once the leader has it", () => {
    const { sent, sessions, submit } = make()
    submit({ first: 1 }, [])
    sessions.flush(0, target)
    submit({ first: 2 }, [])
    for (const now of [10, 19]) sessions.flush(now, target)
    assert.deepStrictEqual([sent.length, sessions.hasWork, sessions.deadline], [2, false, 20])
    sessions.flush(20, target)
    for (const message of sent.splice(0)) {
      const round = message._tag === "Commands" ? message.round : assert.fail("this is no command")
      sessions.onResponse("n1", 21, { _tag: "Taken", session: 1, round, next: 3 })
    }
    for (const now of [21, 30]) sessions.flush(now, target)
    assert.deepStrictEqual([sent, sessions.deadline], [[], Number.POSITIVE_INFINITY])
  })

  it("leaves out the number of an invalid command, also when the client repeats it", () => {
    const { apply, sessionTable, sent, sessions, submit } = make()
    const told: Array<Outcome> = []
    submit({ first: 1, commands: [undefined, command] }, told)
    sessions.flush(0, target)
    assert.deepInclude(sent.pop(), { _tag: "Commands", session: 1, first: 1, last: 2 })
    sessionTable.admit(2, { numbered: { session: 1, number: 1 }, isCancelled: true })
    apply(2)
    submit({ first: 1, commands: [undefined, command, command] }, told)
    sessions.flush(0, target)
    assert.deepInclude(sent.pop(), { _tag: "Commands", session: 1, first: 3, last: 3 })
    assert.deepStrictEqual(told, [Exit.succeed(2), Exit.succeed(2)])
  })

  it("says of a command that it refuses whether another member has accepted it before", () => {
    for (const hasCounted of [true, false]) {
      const { apply, sessionTable, sent, sessions, submit } = make()
      const told: Array<Outcome> = []
      submit({ first: 1, commands: [undefined], isInDoubt: true }, told)
      sessions.flush(0, target)
      // Nothing can count under this number from then on.
      assert.deepInclude(sent.pop(), { _tag: "Commands", first: 1, last: 1 })
      if (hasCounted) apply(1)
      else {
        sessionTable.admit(2, { numbered: { session: 1, number: 1 }, isCancelled: true })
        assert.deepStrictEqual(told, [])
        sessions.release(false)
      }
      assert.match(JSON.stringify(told), hasCounted ? /"value":1/ : /Busy/)
    }
  })

  it("says it again when the client repeats its request", () => {
    const { sessionTable, submit } = make()
    const told: Array<Outcome> = []
    sessionTable.admit(2, { numbered: { session: 1, number: 2 }, isCancelled: true })
    submit({ first: 1, commands: [command, undefined], isInDoubt: true }, told)
    assert.match(JSON.stringify(told), /Busy.*Busy/)
    // A node that was started with a snapshot does not know it.
    sessionTable.restore(sessionTable.save())
    submit({ first: 1, commands: [undefined], isInDoubt: true }, told)
    assert.isUndefined(told[2])
  })

  it("cannot say it after a snapshot, and needs nobody to find out what it has applied itself", () => {
    const { apply, sessionTable, sessions, submit } = make()
    const told: Array<Outcome> = []
    apply(1)
    submit({ first: 1, commands: [undefined, undefined], isInDoubt: true }, told)
    sessionTable.admit(3, { numbered: { session: 1, number: 2 }, command })
    sessions.release(true)
    assert.match(JSON.stringify(told), /"value":1.*Unknown/)
  })

  it("opens another session if the cluster has forgotten its own one, and loses nothing", () => {
    const { sessionTable, sent, sessions } = make()
    const told: Array<Outcome> = []
    const push = () => sessions.push({ payload: command, isSent: false, receiver: (exit) => told.push(exit) })
    push()
    sessions.flush(0, target)
    sessionTable.admit(2, { numbered: { session: 1, number: 1 }, command })
    sessions.applied({ session: 1, number: 1, index: 1 }, [1])
    sessions.release(false)
    // Meanwhile this node leads, and sends nothing. Many others send something.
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
    assert.deepStrictEqual(told, [Exit.succeed(1), Exit.succeed(2)])
  })

  it("tells a caller that the leader has withdrawn its command", () => {
    const { sessionTable, sessions } = make()
    const told: Array<Outcome> = []
    sessions.push({ payload: command, isSent: false, receiver: (exit) => told.push(exit) })
    sessions.flush(0, target)
    sessionTable.admit(2, { numbered: { session: 1, number: 1 }, isCancelled: true })
    sessions.release(false)
    assert.match(JSON.stringify(told), /Busy/)
  })

  it("answers a request whose command the client has withdrawn with a later one", () => {
    const { apply, sessionTable, submit } = make()
    const [early, late]: [Array<Outcome>, Array<Outcome>] = [[], []]
    submit({ first: 1 }, early)
    submit({ first: 3 }, late)
    sessionTable.admit(2, { numbered: { session: 1, number: 2 }, isCancelled: true })
    apply(3)
    assert.deepStrictEqual([early.map((outcome) => outcome?._tag), late], [["Failure"], [Exit.succeed(3)]])
  })

  it("tells clients that a snapshot has taken the place of their replies", () => {
    const { sessionTable, sessions, submit } = make()
    const told: Array<Outcome> = []
    submit({ first: 1 }, told)
    sessions.flush(0, target)
    sessionTable.admit(2, { numbered: { session: 1, number: 1 }, command })
    sessions.release(true)
    assert.deepStrictEqual(told.map((outcome) => outcome?._tag), ["Failure"])
  })

  it("tells a client whose command has counted by way of another member", () => {
    const { apply, sent, sessions, submit } = make()
    const told: Array<Outcome> = []
    submit({ first: 1, commands: [command, command] }, told)
    apply(1)
    assert.deepStrictEqual(told, [Exit.succeed(1)])
    sessions.flush(0, target)
    assert.deepInclude(sent.pop(), { _tag: "Commands", session: 1, first: 2, last: 2 })
  })

  it("tells a client that repeats its commands the reply of each, whether it has counted before or not", () => {
    const { apply, sessions, submit } = make()
    apply(1)
    const told: Array<Outcome> = []
    submit({ first: 1, commands: [command, command, command] }, told)
    sessions.flush(0, target)
    apply(2)
    apply(3)
    assert.deepStrictEqual(told, [1, 2, 3].map(Exit.succeed))
  })

  it("tells each of two requests of one client its own reply", () => {
    const { apply, sessions, submit } = make()
    const [first, second]: [Array<Outcome>, Array<Outcome>] = [[], []]
    submit({ first: 1 }, first)
    submit({ first: 2 }, second)
    sessions.flush(0, target)
    apply(1)
    apply(2)
    assert.deepStrictEqual([first, second], [[Exit.succeed(1)], [Exit.succeed(2)]])
  })

  it("keeps nothing of clients that have gone", () => {
    const { sessionTable, sessions, submit } = make()
    let newest = 1
    const comeAndGo = (count: number): void => {
      for (const end = newest + count; newest < end;) {
        const own = new Uint8Array(8).fill(1)
        new DataView(own.buffer).setUint32(4, ++newest)
        sessionTable.admit(newest, { key: own })
        submit({ key: own, session: newest, first: 1 }, [])?.()
      }
    }
    // The sessionTable itself is full from then on.
    comeAndGo(maxSessions)
    collectGarbage()
    const before = process.memoryUsage().heapUsed
    comeAndGo(10_000)
    collectGarbage()
    assert.isBelow(process.memoryUsage().heapUsed - before, 512 * 1024)
    assert.isTrue(sessions.isIdle)
  })

  it("keeps no commands of a client that is alone, once it has their replies", () => {
    const { sessionTable, sessions } = make()
    let newest = 0
    const ask = (count: number): void => {
      for (const end = newest + count; newest < end;) {
        const number = ++newest
        const giveUp = sessions.submit(
          { key, session: 1, first: number, commands: [new Uint8Array(1000)] },
          () => giveUp?.()
        )
        sessionTable.admit(number + 1, { numbered: { session: 1, number }, command })
        sessions.applied({ session: 1, number, index: 1 }, [number])
        assert.isTrue(sessions.isIdle)
      }
    }
    ask(1000)
    collectGarbage()
    const before = process.memoryUsage().heapUsed
    ask(5000)
    collectGarbage()
    assert.isBelow(process.memoryUsage().heapUsed - before, 1024 * 1024)
  })

  it("does no more for a client that has gone", () => {
    const { apply, sent, sessions, submit } = make()
    const told: Array<Outcome> = []
    submit({ first: 1 }, told)?.()
    sessions.flush(0, { id: "n1", term: 1 })
    assert.deepStrictEqual(sent, [])

    const giveUp = submit({ first: 1 }, told)
    sessions.flush(0, { id: "n1", term: 1 })
    assert.strictEqual(sessions.deadline, 20)
    giveUp?.()
    apply(1)
    assert.deepStrictEqual(told, [])
    sessions.flush(20, { id: "n1", term: 1 })
    assert.strictEqual(sessions.deadline, Number.POSITIVE_INFINITY)
  })

  it("is woken no more for a client that has gone", () => {
    const { sessions, submit } = make()
    const giveUp = submit({ first: 1 }, [])
    sessions.flush(0, { id: "n1", term: 1 })
    assert.strictEqual(sessions.deadline, 20)
    giveUp?.()
    assert.strictEqual(sessions.deadline, Number.POSITIVE_INFINITY)
  })

  it("has the newest replies for clients that repeat their commands", () => {
    const { apply, submit } = make()
    for (let number = 1; number <= 600; number++) apply(number)
    const told: Array<Outcome> = []
    for (const first of [1, 280, 345, 600]) submit({ first }, told)
    assert.deepStrictEqual(told, [undefined, undefined, Exit.succeed(345), Exit.succeed(600)])
  })

  it("keeps no more than 64 MiB of replies, and first lets go of those of clients that are gone", () => {
    const { sessionTable, sessions, submit } = make()
    const report = "x".repeat(1024 * 1024)
    const keyOf = (client: number) => Uint8Array.of(1, 0, 0, 0, 0, 0, 0, client)
    for (let client = 2; client <= 71; client++) {
      sessionTable.admit(client, { key: keyOf(client) })
      sessionTable.admit(100 + client, { numbered: { session: client, number: 1 }, command })
      sessions.applied({ session: client, number: 1, index: 1 }, [report])
    }
    const told: Array<Outcome> = []
    for (const client of [2, 8, 9, 71]) submit({ key: keyOf(client), session: client, first: 1 }, told)
    assert.deepStrictEqual(told, [undefined, undefined, Exit.succeed(report), Exit.succeed(report)])
  })

  it("lets go of the replies that a client has", () => {
    const { apply, submit } = make()
    for (const number of [1, 2, 3]) apply(number)
    const told: Array<Outcome> = []
    for (const first of [2, 1, 3]) submit({ first }, told)
    assert.deepStrictEqual(told, [Exit.succeed(2), undefined, Exit.succeed(3)])
  })

  it("keeps no replies of nodes, for no other member is asked for them", () => {
    const { sessionTable, sessions, submit } = make()
    const node = Uint8Array.of(0, 2, 3, 4, 5, 6, 7, 8)
    sessionTable.admit(2, { key: node })
    sessionTable.admit(3, { numbered: { session: 2, number: 1 }, command })
    sessions.applied({ session: 2, number: 1, index: 1 }, [1])
    const told: Array<Outcome> = []
    submit({ key: node, session: 2, first: 1 }, told)
    assert.deepStrictEqual(told, [undefined])
  })

  it("keeps a bounded number of replies of all clients together", () => {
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
      const told: Array<Outcome> = []
      const batch = { key: keyOf(client), session: client, first: 200, commands: [command] }
      sessions.submit(batch, (_, outcome) => told.push(outcome))?.()
      return told[0]
    }
    const expected = [undefined, Exit.succeed(200), undefined, Exit.succeed(200), Exit.succeed(200)]
    assert.deepStrictEqual([1, 2, 19, 20, 100].map(replyOf), expected)
  })
})
