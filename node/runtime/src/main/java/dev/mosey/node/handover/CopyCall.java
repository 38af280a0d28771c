package dev.mosey.node.handover;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.Sha256;
import java.nio.charset.StandardCharsets;

/** Opens a transfer. It is the first block on a connection to the home. */
record CopyCall(Kind kind, String copy, NodeName from, String user) {
  private static final int ID_LENGTH = 32;

  enum Kind {
    /** An upload in the format of version 0.4.0, to a copy that fetches nothing. */
    UPLOAD,
    SYNC,
    /** The origin sends what tasks are waiting for. */
    SUPPLY,
    COLLECT,
    /** Any node takes the results, and leaves them on the home too. */
    FETCH
  }

  /** A home has one copy for each user and submitting node. */
  static String idOf(NodeName origin, String user) {
    return Sha256.hex((origin + "/" + user).getBytes(StandardCharsets.UTF_8))
        .substring(0, ID_LENGTH);
  }
}
