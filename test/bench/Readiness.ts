/** Waits for servers that do not report readiness. */
import { createConnection } from "node:net"
import { setTimeout as sleep } from "node:timers/promises"

const connects = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = createConnection(port, "127.0.0.1")
    const settle = (is: boolean) => () => {
      socket.destroy()
      resolve(is)
    }
    socket.once("connect", settle(true)).once("error", settle(false))
  })

/** Waits until a local port accepts connections, for at most about 10 seconds. */
export const untilListening = async (port: number): Promise<void> => {
  for (let tries = 0; tries < 100 && !await connects(port); tries++) await sleep(100)
}
