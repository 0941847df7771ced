/**
 * The types that infer a node's services from its list.
 *
 * The compiler infers `Selves` from a tuple by position. For an array, such as a variable without `as const`, it infers
 * the intersection of the services, which is `never`. A function therefore also infers the list's `Element` and
 * `Length`, as trailing type parameters. One parameter for the whole list would stay unresolved in a generic wrapper,
 * and so change the type that the wrapper must declare.
 */
import type { NodeLayer } from "../internal/service/definition/serviceClass.ts"

/** What the compiler prints if an element is not the layer of a service. */
type Advice = "list each service's layer, as in RaftNode.serve([Counter.layer])"

/**
 * The parameter that takes a node's list. With explicit type arguments, `Element` and `Length` are `never`.
 *
 * @category models
 */
export type List<Selves extends ReadonlyArray<unknown>, Element, Length> =
  | { readonly [K in keyof Selves]: NodeLayer<Selves[K], Advice> }
  | ([number, Element] extends [Length, NodeLayer<never>]
    ? ReadonlyArray<NodeLayer<never>> & { readonly [index: number]: Element; readonly length: Length }
    : never)

/** In a generic wrapper, an element is a `NodeLayer<unknown>`, which must not count as every service. */
type SelfOf<Element> = Element extends NodeLayer<infer Self> ? unknown extends Self ? never : Self : never

/**
 * The services of a list. A tuple has only those of `Selves`, because `[isOn ? A.layer : B.layer]` guarantees neither.
 * For an empty array, the compiler infers `Selves` as `unknown[]`.
 *
 * @category models
 */
export type Hosted<Selves extends ReadonlyArray<unknown>, Element, Length> = number extends Length
  ? [Element] extends [never] ? never : Selves[number] | SelfOf<Element>
  : Selves[number]
