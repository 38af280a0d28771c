package dev.mosey.linux;

/** A failed system call. The numbers are those of x86-64 and AArch64. */
public final class Errno extends RuntimeException {
  public static final int EPERM = 1;
  public static final int ENOENT = 2;
  public static final int EINTR = 4;
  public static final int EIO = 5;
  public static final int EBADF = 9;
  public static final int EAGAIN = 11;
  public static final int EACCES = 13;
  public static final int EEXIST = 17;
  public static final int ENODEV = 19;
  public static final int ENOTDIR = 20;
  public static final int EISDIR = 21;
  public static final int EINVAL = 22;
  public static final int EMFILE = 24;
  public static final int ENOTTY = 25;
  public static final int ERANGE = 34;
  public static final int ENAMETOOLONG = 36;
  public static final int ENOSYS = 38;
  public static final int ELOOP = 40;
  public static final int ENODATA = 61;
  public static final int EOPNOTSUPP = 95;
  public static final int ESTALE = 116;
  public static final int EDQUOT = 122;

  private static final long serialVersionUID = 1;

  private final int number;

  /** Creates the exception without a stack trace, because it is an ordinary result. */
  public Errno(int number) {
    super(
        /* message= */ null,
        /* cause= */ null,
        /* enableSuppression= */ false,
        /* writableStackTrace= */ false);
    this.number = number;
  }

  /** Returns the value of {@code errno}. */
  public int number() {
    return number;
  }

  @Override
  public String getMessage() {
    return Libc.describe(number);
  }
}
