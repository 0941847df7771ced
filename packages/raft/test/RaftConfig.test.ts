import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Context, Effect, Layer, Schema } from "effect"
import { MemoryNetwork, MemoryStorage, Raft, RaftConfig, Replicated } from "effect-raft"
import * as MemberList from "effect-raft/MemberList"

describe("the limits of a node", () => {
  it.effect("allow a commitDelay of zero", () =>
    Effect.gen(function*() {
      const { commitDelay, heartbeatInterval } = yield* RaftConfig.make({ commitDelay: 0 })

      assert.strictEqual(commitDelay, 0)
      assert.strictEqual(heartbeatInterval, RaftConfig.defaults.heartbeatInterval)
    }))

  it.effect("are rejected by name if they are invalid", () =>
    Effect.gen(function*() {
      const errorOf = (limits: Partial<RaftConfig.Options>) =>
        Effect.map(Effect.flip(RaftConfig.make(limits)), ({ message }) => message)

      const whole = "must be a whole number"
      assert.strictEqual(yield* errorOf({ commitDelay: -1 }), `commitDelay is -1, but ${whole}, 0 or more`)
      assert.strictEqual(yield* errorOf({ maxInbox: 0 }), `maxInbox is 0, but ${whole}, 1 or more`)
      assert.strictEqual(yield* errorOf({ maxRequests: 1.5 }), `maxRequests is 1.5, but ${whole}, 1 or more`)
      assert.strictEqual(yield* errorOf({ maxClockDrift: 91 }), "maxClockDrift is 91, but must be at most 90")
    }))
})

const withEnvironment = (env: Record<string, string>) =>
  Effect.provideService(ConfigProvider.ConfigProvider, ConfigProvider.fromEnvRecord(env))

/** The limits that are read from these environment variables. */
const limitsIn = (env: Record<string, string>) =>
  RaftConfig.RaftConfig.pipe(Effect.provide(RaftConfig.layerConfig), withEnvironment(env))

const errorIn = (env: Record<string, string>) => Effect.map(Effect.flip(limitsIn(env)), ({ message }) => message)

describe("the environment", () => {
  it.effect("sets limits from values with units, quotes or stray whitespace", () =>
    Effect.gen(function*() {
      const config = yield* limitsIn({
        RAFT_electionTimeout: "2 s",
        RAFT_heartbeatInterval: "250",
        RAFT_requestTimeout: "\"10s\"",
        RAFT_shutdownTimeout: "2 s",
        RAFT_maxCommandBytes: "8 MiB",
        RAFT_maxRequests: "100\r",
        RAFT_MAX_ELECTION_TIMEOUT: "3 s",
        RAFT_PROPOSAL_DELAY: "2",
        RAFT_commitDelay: "0"
      })

      assert.strictEqual(config.electionTimeout, 2000)
      assert.strictEqual(config.heartbeatInterval, 250)
      assert.strictEqual(config.requestTimeout, 10_000)
      assert.strictEqual(config.shutdownTimeout, 2000)
      assert.strictEqual(config.maxCommandBytes, 8 * 1024 * 1024)
      assert.strictEqual(config.maxRequests, 100)
      assert.strictEqual(config.commitDelay, 0)
      assert.deepStrictEqual([config.maxElectionTimeout, config.proposalDelay], [3000, 2])
      assert.strictEqual(config.maxInbox, RaftConfig.defaults.maxInbox)
    }))

  it.effect.each(
    [
      [{ RAFT_electionTimeout: "" }, "RAFT_electionTimeout is empty"],
      [{ RAFT_election_timeout: "700" }, "RAFT_election_timeout is not a known setting: use RAFT_electionTimeout"],
      [{ raft_electionTimeout: "700" }, "raft_electionTimeout is not a known setting: use RAFT_electionTimeout"],
      [{ "\uFEFFRAFT_maxInbox": "1" }, "use RAFT_maxInbox"],
      [{ RAFT_electonTimeout: "700" }, "RAFT_electonTimeout is not a known setting: use RAFT_electionTimeout"],
      [{ RAFT_requestTimeout: "5" }, `RAFT_requestTimeout is "5", but must be a duration with a unit`],
      [{ RAFT_requestTimeout: "5 parsecs" }, `RAFT_requestTimeout is "5 parsecs", but must be`],
      [{ RAFT_maxRequests: "many" }, `RAFT_maxRequests is "many", but must be a whole number`],
      [{ RAFT_maxCommandBytes: "8 miles" }, `RAFT_maxCommandBytes is "8 miles", but must be a number of bytes`],
      [{ RAFT_maxElectionTimeout: "500" }, "RAFT_maxElectionTimeout is 500, but must be more than electionTimeout"],
      [{ RAFT_proposalDelay: "1 s" }, "RAFT_proposalDelay is 1000, but must be at most heartbeatInterval (75)"],
      [{ RAFT_heartbeatInterval: "400" }, "RAFT_ELECTION_TIMEOUT is 500, but must be at least twice heartbeatInterval"]
    ] as const
  )(
    "is rejected if a setting is misspelled or invalid: %o",
    ([env, expected]) => Effect.map(errorIn(env), (message) => assert.include(message, expected))
  )

  it.effect("rejects the removed maxLogFormat, as a variable and as an option", () =>
    Effect.gen(function*() {
      assert.strictEqual(
        yield* errorIn({ RAFT_MAX_LOG_FORMAT: "0" }),
        `SourceError: RAFT_MAX_LOG_FORMAT is "0", but must be removed, because every cluster runs at feature level 5 or above`
      )
      const options = { maxLogFormat: 0, maxInbox: 1 }
      assert.throws(() => RaftConfig.layer(options), "`maxLogFormat` no longer exists")
    }))

  it.effect("rejects an empty or negative limit by its full name", () =>
    Effect.gen(function*() {
      for (const name of Object.keys(RaftConfig.defaults).map((limit) => `RAFT_${limit}`)) {
        for (const value of ["", "  ", `""`, "' '"]) {
          assert.include(yield* errorIn({ [name]: value }), `${name} is empty`, JSON.stringify(value))
        }
        assert.include(yield* errorIn({ [name]: "-1" }), `${name} is -1, but must be `)
      }
    }))

  it.effect("may contain settings of other applications and platforms", () =>
    limitsIn({
      PATH: "/bin",
      RAFT_DATA_DIR: "/data",
      RAFT_ID: "n1",
      RAFT_SERVICE_HOST: "10.0.0.1",
      RAFT_PORT: "tcp://10.0.0.1:7101",
      RAFT_TCP_listen: "0.0.0.0:7101",
      RAFT_TCP_tls_key: "key.pem"
    }))

  class Counter extends Replicated.Service<Counter>()("test/Counter", {
    state: Schema.Int,
    commands: { Add: Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int }) },
    queries: {}
  }) {
    static readonly layer = Counter.toLayer(0, { Add: (total, { amount }) => [total + amount, total + amount] })
  }
  const statusIn = (env: Record<string, string>) =>
    Layer.build(
      Raft.layerConfig(Counter.layer).pipe(
        Layer.provide([MemoryStorage.layer, Layer.provide(MemoryNetwork.layerTransport, MemoryNetwork.layer())])
      )
    ).pipe(Effect.flatMap((services) => Context.get(services, Raft.Raft).status), Effect.scoped, withEnvironment(env))

  it.effect("sets the node ID and the members", () =>
    Effect.gen(function*() {
      const { id, members } = yield* statusIn({
        RAFT_id: " n1 ",
        RAFT_members: "n1 = 10.0.0.1:7101, n2=10.0.0.2:7101\n",
        RAFT_attributes: "zone=a, http=http://10.0.0.1:8101/?a=b",
        RAFT_requestTimeout: "10 s"
      })
      const joining = yield* statusIn({ RAFT_id: "n3" })

      assert.strictEqual(id, "n1")
      assert.deepStrictEqual(
        members.map(({ address, id }) => ({ id, address })),
        [{ id: "n1", address: "10.0.0.1:7101" }, { id: "n2", address: "10.0.0.2:7101" }]
      )
      assert.lengthOf(joining.members, 0)
    }))

  it.effect("sets whether operators may change the cluster", () =>
    Effect.gen(function*() {
      const read = (env: Record<string, string>) => {
        const given: Array<Raft.Options> = []
        const node = (options: Raft.Options) => Layer.effectDiscard(Effect.sync(() => given.push(options)))
        return Effect.as(Effect.scoped(Layer.build(Raft.layerConfig(node))), given).pipe(withEnvironment(env))
      }
      const [[silent], [forbidding]] = [
        yield* read({ RAFT_id: "n1" }),
        yield* read({ RAFT_id: "n1", RAFT_allowsRemoteChanges: "false" })
      ]
      assert.isUndefined(silent?.allowsRemoteChanges)
      assert.isFalse(forbidding?.allowsRemoteChanges)
    }))

  it.effect.each(
    [
      [{}, "RAFT_ID is missing"],
      [{ RAFT_id: "" }, "RAFT_id is empty"],
      [{ RAFT_id: "n1", RAFT_cluster: `""` }, "RAFT_cluster is empty"],
      [{ RAFT_id: "n1", RAFT_attributes: " " }, "RAFT_attributes is empty"],
      [{ RAFT_Id: "n1" }, "RAFT_Id is not a known setting: use RAFT_id"],
      [{ RAFT_id: "n1", RAFT_members: "n1" }, `RAFT_members is "n1", but must be a list of members`],
      [{ RAFT_id: "n1", RAFT_members: "n1=a:1,n1=a:2" }, "with distinct ids and addresses"],
      [{ RAFT_id: "n1", RAFT_attributes: "zone" }, `RAFT_attributes is "zone", but must be name=value`]
    ] as const
  )(
    "does not start a node if its settings are missing or invalid: %o",
    ([env, expected]) => Effect.map(Effect.flip(statusIn(env)), ({ message }) => assert.include(message, expected))
  )
})

describe("a member list", () => {
  it("is parsed in linear time", () => {
    // A quadratic parser would take an hour, and exceed the test's timeout.
    for (const blanks of [" ", "\t", ", ", "\n"].map((blank) => blank.repeat(500_000))) {
      assert.strictEqual(MemberList.parse(`n1=a:1,${blanks}n2=b:2`)._tag, "Success")
      assert.strictEqual(MemberList.parse(`n1${blanks}n2`)._tag, "Failure")
    }
  })

  const members = [{ id: "n1", address: "a:1" }, { id: "n 2", address: "[::1]:2" }]

  it("accepts the usual separators", () => {
    for (const text of ["n1=a:1,n 2=[::1]:2", " n1 = a:1 ; n 2 =[::1]:2; ", "n1=a:1\r\nn 2=[::1]:2\r\n"]) {
      assert.deepStrictEqual(Object(MemberList.parse(text)).success, members, text)
    }
    assert.strictEqual(MemberList.format(members), "n1=a:1,n 2=[::1]:2")
  })

  it("is rejected with the invalid part in the message", () => {
    const errorOf = (text: string) => Object(MemberList.parse(text)).failure
    assert.include(errorOf("n1=a:1,n2"), `but got "n2"`)
    assert.include(errorOf(""), `but got ""`)
    assert.strictEqual(errorOf("n1=a:1,n1=a:2"), "two members have the id n1")
    assert.include(errorOf(`n1=a:1,"n2"=b:1`), `it contains a quotation mark, "`)
    assert.include(errorOf("n1=a:1\n- n2=b:1"), "it contains a bullet, -")
    assert.include(errorOf("n1=a:1,n2=b:1\uff0cn3=c:1"), "it contains a full-width character, U+FF0C")
    assert.include(errorOf("n1=a:1,\u200bn2=b:1"), "it contains an invisible character, U+200B")
    assert.strictEqual(errorOf("n1=a:1,n2=a:1"), "two members have the address a:1")
  })
})

describe("the environment of a client", () => {
  const optionsIn = (env: Record<string, string>) => {
    const given: Array<Replicated.ClientOptions> = []
    const client = Replicated.layerClientConfig((options) => {
      given.push(options)
      return Layer.empty
    })
    return Effect.as(Effect.scoped(Layer.build(client)), given).pipe(withEnvironment(env))
  }

  it.effect("uses the same settings as the nodes", () =>
    Effect.gen(function*() {
      const env = { RAFT_members: "n1=a:1, n2=b:2", RAFT_cluster: "kv", RAFT_requestTimeout: "10 s", RAFT_id: "n1" }
      const members = [{ id: "n1", address: "a:1" }, { id: "n2", address: "b:2" }]
      assert.deepStrictEqual(yield* optionsIn(env), [{ cluster: "kv", members, requestTimeout: 10_000 }])
    }))

  it.effect("accepts RAFT_PEERS or bare addresses, and prefers RAFT_MEMBERS", () =>
    Effect.gen(function*() {
      const membersIn = (env: Record<string, string>) => Effect.map(optionsIn(env), ([options]) => options?.members)
      const named = [{ id: "n1", address: "a:1" }]
      assert.deepStrictEqual(yield* membersIn({ RAFT_PEERS: "n1=a:1", RAFT_AUTO_MEMBERSHIP: "true" }), named)
      assert.deepStrictEqual(yield* membersIn({ RAFT_MEMBERS: "n1=a:1", RAFT_PEERS: "invalid" }), named)
      const bare = [{ id: "", address: "a:1" }, { id: "", address: "[::1]:2" }]
      assert.deepStrictEqual(yield* membersIn({ RAFT_MEMBERS: "a:1, [::1]:2" }), bare)
    }))

  it.effect("is rejected with the name of the invalid setting", () =>
    Effect.gen(function*() {
      const errorOf = (env: Record<string, string>) => Effect.map(Effect.flip(optionsIn(env)), ({ message }) => message)
      assert.include(yield* errorOf({}), "RAFT_MEMBERS is missing")
      assert.include(yield* errorOf({ RAFT_members: "n1" }), "RAFT_members is")
      assert.include(yield* errorOf({ RAFT_peers: "n1=a:1,n1=b:2" }), "RAFT_peers is")
      assert.include(yield* errorOf({ RAFT_members: "n1=a:1", RAFT_requestTimout: "1 s" }), "use RAFT_requestTimeout")
      assert.include(yield* errorOf({ RAFT_members: "n1=a:1", RAFT_requestTimeout: "5" }), "a duration with a unit")
    }))
})
