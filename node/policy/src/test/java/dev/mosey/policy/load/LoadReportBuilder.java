package dev.mosey.policy.load;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;

/** Builds load reports for tests. The default is an idle, open node with one core and one slot. */
public final class LoadReportBuilder {
  private final HostId host;
  private long seq = 1;
  private long ageMillis;
  private double load;
  private double speed = 1;
  private int cores = 1;
  private int slots = 1;
  private int running;
  private Resources free = Resources.NONE;
  private long memoryTotalMb;
  private long memoryFreeMb;
  private double pressureCpu;
  private double pressureMemory;
  private double pressureIo;
  private String mode = "open";
  private long waiting;
  private int headPriority;
  private long headAgeMillis;
  private String machine;
  private double foreign;

  public LoadReportBuilder(HostId host) {
    this.host = host;
  }

  public LoadReportBuilder seq(long seq) {
    this.seq = seq;
    return this;
  }

  public LoadReportBuilder ageMillis(long ageMillis) {
    this.ageMillis = ageMillis;
    return this;
  }

  public LoadReportBuilder load(double load) {
    this.load = load;
    return this;
  }

  public LoadReportBuilder speed(double speed) {
    this.speed = speed;
    return this;
  }

  public LoadReportBuilder cores(int cores) {
    this.cores = cores;
    return this;
  }

  public LoadReportBuilder slots(int slots) {
    this.slots = slots;
    return this;
  }

  public LoadReportBuilder running(int running) {
    this.running = running;
    return this;
  }

  public LoadReportBuilder free(Resources free) {
    this.free = free;
    return this;
  }

  public LoadReportBuilder memoryMb(long memoryTotalMb, long memoryFreeMb) {
    this.memoryTotalMb = memoryTotalMb;
    this.memoryFreeMb = memoryFreeMb;
    return this;
  }

  public LoadReportBuilder pressure(double pressureCpu, double pressureMemory, double pressureIo) {
    this.pressureCpu = pressureCpu;
    this.pressureMemory = pressureMemory;
    this.pressureIo = pressureIo;
    return this;
  }

  public LoadReportBuilder mode(String mode) {
    this.mode = mode;
    return this;
  }

  public LoadReportBuilder queue(long waiting, int headPriority, long headAgeMillis) {
    this.waiting = waiting;
    this.headPriority = headPriority;
    this.headAgeMillis = headAgeMillis;
    return this;
  }

  public LoadReportBuilder machine(String machine, double foreign) {
    this.machine = machine;
    this.foreign = foreign;
    return this;
  }

  public LoadReport build() {
    return new LoadReport(
        host,
        seq,
        ageMillis,
        load,
        speed,
        cores,
        slots,
        running,
        free,
        memoryTotalMb,
        memoryFreeMb,
        pressureCpu,
        pressureMemory,
        pressureIo,
        mode,
        waiting,
        headPriority,
        headAgeMillis,
        machine,
        foreign);
  }
}
