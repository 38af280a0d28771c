package dev.mosey.node.host.command;

/**
 * Computes the credit for output that goes to both a client and the home. Credit is granted only
 * for bytes that both have acknowledged, so the slower one sets the pace. Thread-safe.
 */
final class SharedOutputCredit {
  private long clientBytes;
  private long homeBytes;
  private long grantedBytes;
  private boolean isClientIgnored;

  /** Returns how many bytes the client is ahead of the home; negative if it is behind. */
  synchronized long clientLead() {
    return clientBytes - homeBytes;
  }

  /** Restores the client's lead after a handover. */
  synchronized void restoreClientLead(long bytes) {
    clientBytes = Math.max(0, bytes);
    homeBytes = Math.max(0, -bytes);
  }

  /** Records bytes acknowledged by the client, and returns the credit to grant. */
  synchronized int onClientAck(int bytes) {
    clientBytes += bytes;
    return takeCredit();
  }

  /** Records bytes acknowledged by the home, and returns the credit to grant. */
  synchronized int onHomeAck(int bytes) {
    homeBytes += bytes;
    return takeCredit();
  }

  /** Stops waiting for the client, which must not delay a kill. */
  synchronized void ignoreClient() {
    isClientIgnored = true;
  }

  private int takeCredit() {
    long ackedBytes = isClientIgnored ? homeBytes : Math.min(clientBytes, homeBytes);
    int credit = (int) Math.max(0, ackedBytes - grantedBytes);
    grantedBytes += credit;
    return credit;
  }
}
