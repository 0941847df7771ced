import { assert, it } from "@effect/vitest"
import { Effect, Graph, Schema, SchemaTransformation } from "effect"
import { checkDependencies } from "../../../src/internal/hosting/dependencyCheck.ts"

it.effect("accepts a graph that the application encodes in its own way", () =>
  Effect.gen(function*() {
    const link = SchemaTransformation.transform({ decode: () => Graph.directed<string, number>(), encode: () => "" })
    const graph = Schema.Graph("directed", Schema.String, Schema.Int).annotate({
      toCodecJson: () => Schema.link<Graph.DirectedGraph<string, number>>()(Schema.String, link)
    })
    assert.isTrue(yield* Effect.isSuccess(checkDependencies([graph.ast])))
  }))
