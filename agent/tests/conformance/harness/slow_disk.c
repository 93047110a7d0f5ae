/* A preloaded library that makes every flush wait while the file in LABRUN_DISK_STALLS exists. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

int fsync(int file) {
    const char *sign = getenv("LABRUN_DISK_STALLS");
    while (sign && access(sign, F_OK) == 0) {
        usleep(10000);
    }
    return 0;
}

int fdatasync(int file) {
    return fsync(file);
}

/* Each write of a page or of WAL takes the milliseconds that are in the file LABRUN_DISK_DELAY. */
ssize_t pwrite(int file, const void *data, size_t length, off_t offset) {
    const char *path = getenv("LABRUN_DISK_DELAY");
    FILE *delay = path ? fopen(path, "r") : NULL;
    unsigned milliseconds = 0;
    if (delay) {
        if (fscanf(delay, "%u", &milliseconds) == 1) {
            usleep(milliseconds * 1000);
        }
        fclose(delay);
    }
    return syscall(SYS_pwrite64, file, data, length, offset);
}
