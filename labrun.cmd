@echo off
rem Runs labrun with only Docker, in cmd and PowerShell: .\labrun run
rem This script provides the image and describes the computer. The image decides the rest: docs/contributors/launcher.md.
rem The user's arguments appear only once, outside parentheses and without `call`, so that cmd does not change them.
setlocal EnableExtensions DisableDelayedExpansion

rem Messages and plans are in UTF-8. chcp would swallow the input of a pipe.
for /f "tokens=2 delims=:." %%P in ('chcp ^<nul') do set labrun_page=%%P
chcp 65001 <nul >nul

rem cmd cannot tell a console from a file. The execution policy does not apply to -Command.
powershell -NoProfile -NonInteractive -InputFormat None -Command "$c=[Console]; exit 100+$c::IsInputRedirected+2*$c::IsOutputRedirected+4*$c::IsErrorRedirected+8*((Get-UICulture).Name -like 'ru*')"
set LABRUN_HOST_TERMINALS=%errorlevel%
set LABRUN_HOST_LANG=en
if %LABRUN_HOST_TERMINALS% geq 108 if %LABRUN_HOST_TERMINALS% leq 115 set LABRUN_HOST_LANG=ru
if defined LABRUN_LANG set LABRUN_HOST_LANG=en
set "labrun_language=%LABRUN_LANG%--"
if /i "%labrun_language:~0,2%"=="ru" set LABRUN_HOST_LANG=ru

set LABRUN_HOST_SYSTEM=cmd
for %%F in (.) do set "LABRUN_HOST_FOLDER=%%~fF"
for %%F in ("%~dp0.") do set "labrun_sources=%%~fF"
set "LABRUN_HOST_COMMAND=%~dpn0"
for %%F in ("%~nx0") do if /i "%%~$PATH:F"=="%~f0" set "LABRUN_HOST_COMMAND=%~n0"
set LABRUN_HOST_IMAGE=labrun:latest
set LABRUN_HOST_MAY_BUILD=yes
if defined LABRUN_IMAGE set "LABRUN_HOST_IMAGE=%LABRUN_IMAGE%"
if defined LABRUN_IMAGE set LABRUN_HOST_MAY_BUILD=no
set labrun_temp=

rem Two calls in the same second get the same random number, but only one of them can create a folder.
set "labrun_stem=%TEMP%\labrun-%RANDOM%"
set labrun_try=0
:folder
set /a labrun_try+=1
if %labrun_try%==99 echo "%TEMP%": cannot create a folder 1>&2
if %labrun_try%==99 goto failed
mkdir "%labrun_stem%-%labrun_try%" 2>nul
if errorlevel 1 goto folder
set "labrun_temp=%labrun_stem%-%labrun_try%"

set labrun_message=missing
docker --version >nul 2>&1
if errorlevel 1 goto fail
call :find
if errorlevel 1 goto fail
if defined labrun_found goto plan
set labrun_message=building
if not defined LABRUN_IMAGE goto build
docker pull "%LABRUN_HOST_IMAGE%" 1>&2
call :find
set labrun_message=not-pulled
if defined labrun_found goto plan
goto fail

:build
call :say
set labrun_message=not-built
docker build --force-rm --tag "%LABRUN_HOST_IMAGE%" "%labrun_sources%" <nul 1>&2
if not %errorlevel%==0 goto fail
set LABRUN_HOST_MAY_BUILD=no

:plan
docker ps --all --filter "label=org.labrun.launcher" --format "container {{.Names}} {{.State}} {{.Labels}}" >"%labrun_temp%\input"
for /d %%F in ("%USERPROFILE%\..\*") do >>"%labrun_temp%\input" echo home %%F
set >>"%labrun_temp%\input"
<"%labrun_temp%\input" >"%labrun_temp%\plan.cmd" docker run --rm --interactive --network none --security-opt label=disable --pull never --entrypoint labrun-launcher --volume "%LABRUN_HOST_FOLDER%:/view/folder:ro" --volume "%labrun_sources%:/sources:ro" "%LABRUN_HOST_IMAGE%" plan %*
set labrun_status=%errorlevel%
del "%labrun_temp%\input"
set labrun_message=changed
if %labrun_status%==75 goto build
set labrun_message=not-started
if %labrun_status% geq 125 if %labrun_status% leq 127 goto fail
if not %labrun_status%==0 goto end
call "%%labrun_temp%%\plan.cmd"
set labrun_status=%errorlevel%
goto end

:find
set labrun_message=stopped
set labrun_found=
docker images --quiet --filter "label=org.labrun.launcher-version=1" --filter "reference=%LABRUN_HOST_IMAGE%" >"%labrun_temp%\image"
if errorlevel 1 exit /b 1
for %%F in ("%labrun_temp%\image") do if %%~zF gtr 0 set labrun_found=yes
exit /b 0

:say
type "%labrun_sources%\scripts\launcher\%labrun_message%.%LABRUN_HOST_LANG%.txt" 1>&2
exit /b 0

:fail
call :say
:failed
set labrun_status=4
:end
if defined labrun_temp rmdir /s /q "%labrun_temp%"
chcp %labrun_page% <nul >nul
exit /b %labrun_status%
