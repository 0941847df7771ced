/** Tests the lookup of a socket's user in the kernel's tables. */
import { assert, describe, it } from "@effect/vitest"
import { once } from "node:events"
import { connect, createServer, type Socket } from "node:net"
import { networkInterfaces } from "node:os"
import { SocketOwners } from "../../../src/internal/connections/socketOwners.ts"

const hasIPv6 = Object.values(networkInterfaces()).flat().some((each) => each?.address === "::1")

/** Connects `count` times, and passes both ends of the connections to `use`. */
const withConnections = async (
  [listen, dial]: readonly [string, string],
  count: number,
  use: (accepted: ReadonlyArray<Socket>, dialled: ReadonlyArray<Socket>) => Promise<void>
) => {
  const accepted: Array<Socket> = []
  const server = createServer({ allowHalfOpen: true }, (socket) => accepted.push(socket))
  await once(server.listen(0, listen), "listening")
  const address = server.address()
  assert(typeof address === "object" && address !== null)
  const dialled = Array.from({ length: count }, () => connect(address.port, dial))
  try {
    while (accepted.length < count) await once(server, "connection")
    await use(accepted, dialled)
  } finally {
    for (const socket of [...accepted, ...dialled]) socket.destroy()
    server.close()
  }
}

const ownersOf = (sockets: ReadonlyArray<Socket>, owners = new SocketOwners()) =>
  Promise.all(
    sockets.map(({ localAddress = "", localPort = 0, remoteAddress = "", remotePort = 0 }) =>
      owners.find({ host: remoteAddress, port: remotePort }, { host: localAddress, port: localPort })
    )
  )

const ipv4 = ["127.0.0.1", "127.0.0.1"] as const
const mapped = "::ffff:127.0.0.1"
const ipv6 = [["::1", "::1"], ["127.0.0.1", mapped], [mapped, "127.0.0.1"]] as const

describe.runIf(process.platform === "linux")("the owner of a socket", () => {
  for (const hosts of [ipv4, ["127.0.1.1", "127.0.1.1"] as const, ...hasIPv6 ? ipv6 : []]) {
    it(`is found for a burst of connections to ${hosts.join(" as ")}`, () =>
      withConnections(hosts, 50, async (accepted) => {
        assert.deepStrictEqual(await ownersOf(accepted), accepted.map(() => process.geteuid?.() ?? "unknown"))
      }))
  }

  it("is not root once the socket has closed", () =>
    withConnections(ipv4, 1, async (accepted, dialled) => {
      await Promise.all(dialled.map((socket) => once(socket.destroy(), "close")))
      assert.deepStrictEqual(await ownersOf(accepted), ["closed"])
    }))

  it("is unknown if the tables are missing or empty", () =>
    withConnections(ipv4, 1, async (accepted) => {
      assert.deepStrictEqual(await ownersOf(accepted, new SocketOwners(["/proc/missing", "/dev/null"])), ["unknown"])
    }))
})
