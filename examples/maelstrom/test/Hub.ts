/** An in-process Maelstrom network that delivers lines asynchronously and without loss. */
import * as Message from "../src/Message.ts"
import * as Network from "../src/Network.ts"

export class Hub {
  readonly #networks = new Map<string, Network.Network["Service"]>()
  /** Every line that was sent, in order. */
  readonly lines: Array<string> = []
  #waiting = 0

  /** The network endpoint of the named node. */
  endpoint(name: string): Network.Network["Service"] {
    const network = Network.make({
      write: (line, maxWaiting) => this.#waiting <= maxWaiting && this.deliver(line),
      warn: () => {}
    })
    network.claim(name)
    this.#networks.set(name, network)
    return network
  }

  /** Delivers a line to its destination, if that node exists. */
  deliver(line: string): true {
    this.lines.push(line)
    this.#waiting += line.length
    setImmediate(() => {
      this.#waiting -= line.length
      this.#networks.get(Message.parse(line)?.dest ?? "")?.receive(line)
    })
    return true
  }
}
