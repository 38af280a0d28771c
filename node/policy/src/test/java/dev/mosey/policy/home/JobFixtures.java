package dev.mosey.policy.home;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Attached;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.job.Staging;
import java.util.Arrays;
import java.util.List;

/** Builds job specs for tests, and provides sample hosts and images. */
public final class JobFixtures {
  public static final NodeName HOME = NodeName.of("alpha");

  /** Two hosts in their first sessions. */
  public static final HostId BETA = new HostId(NodeName.of("beta"), 1);

  public static final HostId GAMMA = new HostId(NodeName.of("gamma"), 1);

  private String user = "ann";
  private int priority = 50;
  private ArraySpec array;
  private int retries;
  private MoveMode moveMode = MoveMode.CHECKPOINT;
  private NodeLoss nodeLoss = NodeLoss.RESTART;
  private List<After> dependencies = List.of();
  private long beginMillis;
  private List<String> command = List.of("true");
  private List<NodeName> allowedNodes = List.of();
  private long checkpointMillis;
  private Resources resources = Resources.of(1, 0);

  private long graceMillis = 1_000;
  private long leaseMillis = 10_000;
  private long timeLimitMillis;
  private Attached attached;
  private String stdoutFile;
  private Double retryMemory;

  private Kind kind = Kind.COMMAND;

  private Blob[] inputs = new Blob[6];

  private JobFixtures() {}

  public JobFixtures kind(Kind value) {
    kind = value;
    return this;
  }

  public static JobFixtures job() {
    return new JobFixtures();
  }

  public JobFixtures user(String value) {
    user = value;
    return this;
  }

  public JobFixtures priority(int value) {
    priority = value;
    return this;
  }

  public JobFixtures array(String value) {
    array = ArraySpec.parse(value);
    return this;
  }

  public JobFixtures retries(int value) {
    retries = value;
    return this;
  }

  /** Sets the factor by which the memory request grows with each retry. */
  public JobFixtures retryMemory(double value) {
    retryMemory = value;
    return this;
  }

  public JobFixtures moveMode(MoveMode value) {
    moveMode = value;
    return this;
  }

  public JobFixtures nodeLoss(NodeLoss value) {
    nodeLoss = value;
    return this;
  }

  public JobFixtures after(After... value) {
    dependencies = List.of(value);
    return this;
  }

  public JobFixtures beginAt(long epochMillis) {
    beginMillis = epochMillis;
    return this;
  }

  public JobFixtures command(String... value) {
    command = List.of(value);
    return this;
  }

  public JobFixtures checkpointEvery(long millis) {
    checkpointMillis = millis;
    return this;
  }

  public JobFixtures resources(Resources value) {
    resources = value;
    return this;
  }

  public JobFixtures timeLimit(long millis) {
    timeLimitMillis = millis;
    return this;
  }

  public JobFixtures onNodes(NodeName... value) {
    allowedNodes = List.of(value);
    return this;
  }

  /**
   * Makes the job attached: a client is connected to its standard streams, even while the job is
   * pending.
   */
  public JobFixtures attached() {
    attached = new Attached(false, null, null, null, null);
    return this;
  }

  /** Sets the file to which standard output is copied. */
  public JobFixtures stdoutFile(String value) {
    stdoutFile = value;
    return this;
  }

  /**
   * Sets the input blobs in this order: lines, environment, standard input, jar, script and files.
   */
  public JobFixtures inputs(Blob... value) {
    inputs = Arrays.copyOf(value, inputs.length);
    return this;
  }

  public JobFixtures lease(long millis) {
    leaseMillis = millis;
    return this;
  }

  public JobFixtures graceMillis(long value) {
    graceMillis = value;
    return this;
  }

  public JobSpec spec() {
    return new JobSpec(
        kind,
        "",
        user,
        command,
        "/",
        resources,
        priority,
        array,
        inputs[0],
        inputs[1],
        inputs[2],
        stdoutFile,
        null,
        timeLimitMillis,
        graceMillis,
        leaseMillis,
        retries,
        moveMode,
        nodeLoss,
        false,
        allowedNodes,
        List.of(),
        dependencies,
        beginMillis,
        inputs[3],
        null,
        checkpointMillis,
        attached,
        inputs[4],
        0,
        inputs[5] == null ? null : new Staging(inputs[5], List.of()),
        null,
        null,
        retryMemory);
  }

  /** Returns an image on the given node. Different numbers give different images. */
  public static Image image(int number, NodeName node) {
    return new Image(
        new Blob("%064x".formatted(number), 100), "directory/1", node, number, 0, number);
  }
}
