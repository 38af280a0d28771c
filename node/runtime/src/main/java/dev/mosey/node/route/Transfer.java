package dev.mosey.node.route;

import org.jspecify.annotations.NullUnmarked;

/** How the HTTP server transfers the bodies of a route. Calls between nodes always use JSON. */
@NullUnmarked
public enum Transfer {
  /** The request and the response are JSON documents that are held in memory. */
  JSON,

  /** Like {@link #JSON}, but the task list of an oversized request is streamed into a blob. */
  LARGE_SUBMIT,

  /** The handler returns an {@link OutputPart}, which the client receives as bytes and headers. */
  RAW_OUTPUT,

  /**
   * {@code EventStream} serves any authenticated client. The handler only rejects requests that
   * cannot open a stream, such as forwarded ones.
   */
  EVENT_STREAM,

  /**
   * {@code AttachedApi} serves the connection. The handler only rejects requests that cannot open a
   * stream, such as forwarded ones.
   */
  ATTACHED_STREAM
}
