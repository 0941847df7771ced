/** Prints the order of a set of instances, in a process that hashes another class before it defines the service. */
import * as Hash from "effect/Hash"
import * as HashSet from "effect/HashSet"
import * as Schema from "effect/Schema"
import * as Replicated from "../../../../src/Replicated.ts"

class Setting extends Schema.Class<Setting>("Setting")({}) {}
Hash.hash(new Setting({}))

class Agent extends Schema.Class<Agent>("Agent")({ name: Schema.String }) {}
void Replicated.Service()("test/Desk", { state: Schema.HashSet(Agent), commands: {}, queries: {} })

const agents = HashSet.fromIterable(Array.from("abcdefghijklmnop", (name) => new Agent({ name })))
process.stdout.write(Array.from(agents, ({ name }) => name).join(""))
