// Package filter runs the plugins that filter answers. Such a plugin drops or
// reorders the instances that a request selected, or denies the request.
//
// A [Filter] runs one module after another, for example after a reload. Each of
// them, with its configuration, is a generation. A new generation is built
// while the old one still runs, and then takes over at once. The old one ends
// after its last call.
//
// A generation has a pool of instances, and breakers. For each call, it writes
// a frame into the guest's memory: the record and the attributes of the
// request. The guest returns a verdict. If the guest says that the verdict
// depends on the frame alone, the verdict is kept with the record, and the
// guest is not asked again.
//
// A [Chain] has all filters of a configuration. A [Trial] and a [Fixture] run a
// module without a node, so that its author can test it.
package filter
